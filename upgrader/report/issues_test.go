package report

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/rollout/sample"
)

func TestIssues_AfterFailure(t *testing.T) {
	member := model.Member{ID: "1", Name: "n1", Version: "1.0.0", Image: "sha256:old", Platform: "linux/amd64"}
	archive := model.Archive{Digest: "d", Version: "1.1.0", Images: map[string]string{"linux/amd64": "sha256:new"}}
	of := func(phase model.Phase, row model.Progress) []string {
		row.ID, row.Image = "1", "sha256:old"
		up := &model.Upgrade{Phase: phase, Archive: archive, Members: []model.Progress{row}}
		return Issues(ledger.Picture{Members: map[string]model.Member{"1": member},
			Cluster: model.Cluster{Version: "1.0.0", Failed: map[string]string{"sha256:new": "it died"}},
			Runs:    []*model.Upgrade{up}}, up)
	}
	const failed = "this build failed before: it died"
	for name, c := range map[string]struct{ got, want []string }{
		"rolled back by an operator": {of(model.PhaseFailed, model.Progress{Step: model.StepReverted}), []string{failed}},
		"reverted automatically": {of(model.PhaseFailed, model.Progress{Step: model.StepReverted, Reason: "it died", Since: "2026-11-21T10:00:00Z"}), []string{
			"n1: the upgrade to 1.1.0 failed there at 2026-11-21T10:00:00Z: it died; it runs 1.0.0 again, and needs no repair: `theseus system upgrade unstage` deletes that upgrade"}},
		"works after it was forced":    {of(model.PhaseFinished, model.Progress{Step: model.StepWaiting}), []string{}},
		"staged again after it failed": {of(model.PhaseStaged, model.Progress{Step: model.StepWaiting}), []string{failed}},
	} {
		if diff := cmp.Diff(c.want, c.got); diff != "" {
			t.Errorf("%s: %s", name, diff)
		}
	}
}

// An issue is reported if a member's binary has a different version from its package.
func TestIssues_MislabelledVersion(t *testing.T) {
	u := sample.Done(sample.Rollout(), "n1")
	u.Phase, u.Members = model.PhaseFinished, u.Members[:1]
	p := ledger.Picture{Cluster: model.Cluster{Version: "1.1.0"}, Runs: []*model.Upgrade{u}, Members: map[string]model.Member{}}
	for version, want := range map[string]int{"1.1.0": 0, "1.0.1": 1} {
		p.Members["n1"] = model.Member{ID: "n1", Name: "n1", Version: version, Image: sample.NewImage, Platform: "linux/amd64"}
		if all := Issues(p, p.Default()); len(all) != want || want > 0 && !strings.Contains(all[0], "n1: runs the build of this archive, which is version 1.0.1, not 1.1.0") {
			t.Errorf("on %s: %q", version, all)
		}
	}
}
