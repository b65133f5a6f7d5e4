package report

import (
	"strings"
	"testing"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/upgrader/ledger"
)

func TestRefusal_ExplainsWhyNothingIsStaged(t *testing.T) {
	staging := &model.Staging{Archive: model.Archive{Version: "1.2.0", Digest: "ab"}, Receiver: "n1", Uploader: "eve", Started: "2026-11-21T10:00:00Z"}
	completed := &model.Upgrade{Archive: model.Archive{Version: "1.1.0"}, Phase: model.PhaseFinished, Completed: true,
		Transcript: []string{"2026-11-21T08:00:00Z finished", "2026-11-21T09:00:00Z completed by admin: cluster version 1.0.0 -> 1.1.0"}}
	members := map[string]model.Member{"n1": {ID: "n1", Name: "first"}, "n2": {ID: "n2", Name: "second"}, "n3": {ID: "n3", Name: "third"}}
	sealed := *staging
	sealed.Sealed, sealed.Attests, sealed.Exclude = true, map[string]model.Vote{"n1": {}}, []string{"n3"}
	for _, c := range []struct {
		name   string
		p      ledger.Picture
		about  string
		phrase string
	}{
		{"never staged", ledger.Picture{}, "profiles", "nothing is staged: stage a package"},
		{"a staging", ledger.Picture{Staging: staging, Release: completed, Members: members}, "uploads", "1.2.0 is being staged by eve through first since 2026-11-21T10:00:00Z"},
		{"a silent member", ledger.Picture{Staging: &sealed, Members: members}, "uploads", "00Z, and waits for second to verify its copy: "},
		{"completed and unstaged", ledger.Picture{Release: completed}, "profiles", "nothing is staged; the upgrade to 1.1.0 was completed at 2026-11-21T09:00:00Z: stage"},
	} {
		err := RefuseAbsent(c.p)
		p, ok := err.(*model.Problem)
		if !ok || p.Kind != model.NotFound || p.Model != c.about || !strings.Contains(err.Error(), c.phrase) {
			t.Errorf("%s: %+v", c.name, err)
		}
	}
	if text := RefuseCompleted(completed).Error(); !strings.Contains(text, "at 2026-11-21T09:00:00Z, and cannot be rolled back") {
		t.Error(text)
	}
}

func TestAbsent_AwaitedMembers(t *testing.T) {
	p := ledger.Picture{Staging: &model.Staging{Answers: map[string]model.Vote{"a": {}}},
		Members: map[string]model.Member{"a": {Name: "n1"}, "b": {Name: "n10"}, "c": {Name: "n2"}}}
	if what, _ := Absent(p); !strings.HasSuffix(what, "waits for n2, n10 to report free space") {
		t.Error(what)
	}
	if awaits := RefuseAbsent(p).(*model.Problem).Awaits; awaits != "n2, n10 to report free space" {
		t.Errorf("the refusal awaits %q", awaits)
	}
}
