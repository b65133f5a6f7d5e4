package migrate

import (
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/upgrader/rollout"
	"github.com/theseusd/theseus/upgrader/rollout/sample"
)

const (
	clean = "[ $1 = check ]"
	dirty = "echo 5 items are old >&2; exit 1"
)

func TestComplete_AfterFinalCheckPasses(t *testing.T) {
	p, r := finished(t, map[string]string{sample.Form: clean, sample.Index: clean})
	if err := r.Ready(t.Context(), p.look(), p.look().Default()); err != nil {
		t.Errorf("Ready: %v", err)
	}
	if p.busy != 0 {
		t.Errorf("Ready marked the loop busy for %s", p.busy)
	}
	p.do(r.Complete(t.Context(), p.look(), p.look().Default()))
	if now := p.look(); !now.Default().Completed || now.Cluster.Version != "1.1.0" || p.busy != 2*Limit {
		t.Errorf("the cluster is at %s, the loop was busy for %s", now.Cluster.Version, p.busy)
	}
	if left, err := os.ReadDir(r.directory()); err != nil || len(left) > 0 {
		t.Errorf("left on disk: %v, %v", left, err)
	}
}

func TestComplete_RerunsMigrationForLeftoverData(t *testing.T) {
	for _, byItself := range []bool{true, false} {
		p, r := finished(t, map[string]string{sample.Form: clean, sample.Index: dirty})
		if byItself {
			p.do(r.Complete(t.Context(), p.look(), p.look().Default()))
		} else if err := r.Ready(t.Context(), p.look(), p.look().Default()); model.KindOf(err) != model.Conflict || !strings.Contains(err.Error(), "the final check of "+sample.Index+": exit status 1: 5 items are old; the migration runs again") {
			t.Errorf("Ready = %v", err)
		}
		up := p.look().Default()
		if up.Completed || !slices.Equal(up.Migrated, []string{sample.Form}) || !strings.Contains(up.Transcript[len(up.Transcript)-1], "the final check found unmigrated data: "+sample.Index) {
			t.Errorf("afterwards it is %+v", up)
		}
		if err := r.Ready(t.Context(), p.look(), p.look().Default()); model.KindOf(err) != model.Conflict || !strings.Contains(err.Error(), "the upgrade to 1.1.0 waits for") {
			t.Errorf("while data is to be migrated: %v", err)
		}
	}
}

func TestFinalCheckText_RetryLimit(t *testing.T) {
	for times, want := range map[int]string{1: "the migration runs again: complete the upgrade when it is done", rollout.Attempts - 1: "the migration runs again", rollout.Attempts: "`theseus jobs run " + sample.Form + "`, and complete"} {
		if got := finalCheckText(map[string]string{sample.Form: "5 items are old"}, times); !strings.Contains(got[0], "5 items are old") || !strings.Contains(got[0], want) {
			t.Errorf("time %d: %q, want %q", times, got, want)
		}
	}
}

func TestMigrationPass_ValidUntilRevoked(t *testing.T) {
	var r Runner
	want := model.Pass{Job: "j", Epoch: 2, Action: sample.Form}
	secret, revoke := r.passes.issue(want)
	if got, good := r.Pass(secret); !good || got != want {
		t.Errorf("Pass = %+v, %t", got, good)
	}
	if _, good := r.Pass("another"); good {
		t.Error("an unknown secret is valid")
	}
	revoke()
	if _, good := r.Pass(secret); good {
		t.Error("the pass is valid after revocation")
	}
}
