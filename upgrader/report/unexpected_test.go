package report

import (
	"strings"
	"testing"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/rollout/sample"
)

func TestUnexpectedBinary_OriginIsExplained(t *testing.T) {
	archive := model.Archive{Version: "1.1.0", Images: map[string]string{"linux/amd64": "sha256:new"}}
	member := model.Member{ID: "1", Version: "1.1.0", Image: "sha256:new", Platform: "linux/amd64"}
	by := func(u model.Upgrade, rows ...model.Progress) *model.Upgrade {
		u.Members = rows
		if u.Archive.Version == "" {
			u.Archive = archive
		}
		return &u
	}
	old := model.Archive{Version: "1.0.0", Images: map[string]string{"linux/amd64": "sha256:old"}}
	stopped := []model.Upgrade{*by(model.Upgrade{Phase: model.PhaseRolling, Stop: true}, model.Progress{ID: "1", Step: model.StepDone, Claimed: "then"})}
	before := *by(model.Upgrade{Phase: model.PhaseFailed}, model.Progress{ID: "1", Step: model.StepDone, Claimed: "then"})
	skipped := *by(model.Upgrade{Phase: model.PhaseReverting, Stop: true}, model.Progress{ID: "1", Step: model.StepSkipped})
	went := model.Progress{ID: "1", Step: model.StepDone, Image: "sha256:older"}
	for name, c := range map[string]struct {
		on      *model.Upgrade
		summary []model.Upgrade
		want    string // "" for no issue
	}{
		"joined while the upgrade soaks":           {by(model.Upgrade{Phase: model.PhaseFinished}), nil, ""},
		"installed by an upgrade":                  {by(model.Upgrade{Phase: model.PhaseFinished}, went), nil, ""},
		"installed by an unstaged upgrade":         {nil, stopped, "installed by an upgrade that was not completed (stopped)"},
		"the last of two that were unstaged":       {nil, []model.Upgrade{skipped, before}, "installed by an upgrade that was not completed (stopped)"},
		"unstaged, with an earlier release":        {by(model.Upgrade{Phase: model.PhaseFinished, Archive: old}, went), stopped, "installed by an upgrade that was not completed (stopped)"},
		"newer than the cluster, without a record": {nil, nil, "it joined with that version, or its binary was replaced"},
		"joined after an earlier release":          {by(model.Upgrade{Phase: model.PhaseFinished, Archive: old}), nil, "it joined with that version, or its binary was replaced"},
		"replaced by hand":                         {by(model.Upgrade{Phase: model.PhaseFinished, Archive: old}, went), nil, "its binary was replaced outside of the upgrade"},
	} {
		got := strings.Join(Unexpected(ledger.Picture{Cluster: model.Cluster{Version: "1.0.0"}, Runs: sample.Runs(c.on), Past: c.summary}, member), "\n")
		if !strings.Contains(got, c.want) || (got == "") != (c.want == "") {
			t.Errorf("%s: %q", name, got)
		}
	}
}

// Suggested commands must include --force for a build that failed before, whether it is staged or a member
// runs it.
func TestRemedy_ForceAfterFailure(t *testing.T) {
	failed := sample.FailedWith(model.StepReverted)
	for name, up := range map[string]*model.Upgrade{"on record": failed, "unstaged": nil} {
		p := ledger.Picture{Cluster: model.Cluster{Version: "1.0.0"}, Members: sample.Upgraded("n1"), Runs: []*model.Upgrade{up}}
		before := RemedyUnexpected(p, p.Members["n1"])
		p.Cluster.Failed = map[string]string{sample.NewImage: "it died three times"}
		after := RemedyUnexpected(p, p.Members["n1"])
		if strings.Contains(before, "--force") || !strings.Contains(after, "start --force`") && !strings.Contains(after, "FILE --force`") {
			t.Errorf("%s: %q, and when it failed %q", name, before, after)
		}
	}
	staged := sample.Asking(sample.Bringing(model.PhaseStaged), func(u *model.Upgrade) { u.Archive.Digest = "d" })
	if r := Migrations(model.Cluster{Failed: map[string]string{"d": "it hung"}}, staged, nil); !strings.Contains(r.What, "`theseus system upgrade start --force`") {
		t.Errorf("progress: %s", r.What)
	}
}
