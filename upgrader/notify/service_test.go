package notify

import (
	"strings"
	"testing"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/upgrader/ledger"
)

func TestDueNotices_IncludeServiceName(t *testing.T) {
	u := &model.Upgrade{ID: "u", From: "7.0", Phase: model.PhaseFailed, Started: "2026-11-21T10:00:00Z", Final: "it exits",
		Archive: model.Archive{Service: "redis", Version: "7.0", Services: []model.ServiceBuild{{Name: "sentinel", Version: "7.0", Image: "sha256:ff"}}},
		Members: []model.Progress{{ID: "1", Service: "sentinel", Step: model.StepReverted, Attempt: 1, From: "7.0", Image: "sha256:aa"}}}
	all := worded(ledger.Picture{Runs: []*model.Upgrade{u}, Members: map[string]model.Member{"1": {Name: "n1"}}}, nil)
	want := [][2]string{
		{"sentinel", "sentinel on n1 was reverted from 7.0 (ff) to 7.0 (aa)"},
		{"redis", "The upgrade of redis to 7.0 (ff) has failed."},
	}
	if len(all) != len(want) {
		t.Fatalf("the messages are %+v", all)
	}
	for i, n := range all {
		headline, _, _ := strings.Cut(n.Text, "\n")
		if got := [2]string{n.About.Service, headline}; got != want[i] {
			t.Errorf("got %q, want %q", got, want[i])
		}
	}
}

func TestDueNotices_FinalizeIsPending(t *testing.T) {
	for done, want := range map[string]bool{"": true, "db": false} {
		u := &model.Upgrade{ID: "u", Phase: model.PhaseFinished, Finalize: &model.Finalization{Done: []string{done}},
			Archive: model.Archive{Service: "db", Services: []model.ServiceBuild{{Name: "db", Commands: []string{"finalize"}}}},
			Members: []model.Progress{{ID: "1", Service: "db", Step: model.StepDone}}}
		if text := mustText(ledger.Picture{Runs: []*model.Upgrade{u}}, u); strings.Contains(text, "waits for the finalize command of db") != want {
			t.Errorf("with %q finalized: %s", done, text)
		}
	}
}
