package upgrader

import (
	"strings"
	"testing"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/upgrader/control"
	"github.com/theseusd/theseus/upgrader/rollout/sample"
	"github.com/theseusd/theseus/upgrader/stage"
)

// If a member runs a different build, the commands that its issue suggests must work.
func TestIssues_OtherBuildRemedy(t *testing.T) {
	const command = "`theseus system upgrade FILE`"
	u, l := finishedUpgrade(t, model.Options{Hold: true})
	reports := func(want ...string) {
		t.Helper()
		all, err := u.Status.Issues()
		if err != nil {
			t.Fatal(err)
		}
		for _, w := range append(want, "n1: runs 1.1.0 (sha256:other)") {
			if !strings.Contains(strings.Join(all, "\n"), w) {
				t.Errorf("%q does not say %q", all, w)
			}
		}
	}
	l.runs(t, "n1", "1.1.0", "sha256:other")
	l.runs(t, "n2", "1.1.0", sample.NewImage)
	reports("`theseus system upgrade complete --without n1`", "1.1.0 with its package", command)
	if err := u.Control.Complete(t.Context(), []byte(`{"without":["n1"]}`), "admin"); err != nil {
		t.Fatal(err)
	}
	reports("`theseus system upgrade unstage`; ", "1.1.0 with its package", command)
	if _, err := u.Control.Unstage(t.Context(), "admin"); err != nil {
		t.Fatal(err)
	}
	reports("outside of the upgrade; bring every member to the same build of 1.1.0 with its package", command)
	p, err := u.Look()
	if err != nil {
		t.Fatal(err)
	}
	a := p.Release.Archive
	if _, _, err := u.Uploads.Stage(t.Context(), stage.Request{Digest: a.Digest}); err == nil || model.KindOf(err) == model.Conflict {
		t.Errorf("the current release's package cannot be staged again: %v", err)
	}
	if why := stage.Refusals(p, a); len(why) > 0 {
		t.Errorf("the current release's package is refused: %q", why)
	}
	p.Runs = []*model.Upgrade{{Phase: model.PhaseStaged, Archive: a}}
	if plan, err := control.PlanTo(p, p.Default(), nil, "1.1.0", nil); err != nil || len(plan.Hops)+len(plan.First) > 0 {
		t.Errorf("plan %+v, %v", plan, err)
	}
}
