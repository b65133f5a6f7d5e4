package report

import (
	"strings"
	"testing"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/rollout/sample"
)

func TestFeatures_DisabledReason(t *testing.T) {
	const old, now = "sha256:old", "sha256:now"
	self := model.Member{Version: "1.1.0", Image: now}
	members := map[string]model.Member{"1": {Name: "n1", Image: now, Version: "1.1.0"}, "2": {Name: "n2", Image: old, Version: "1.0.0"}}
	up := func(phase model.Phase, completed bool) *model.Upgrade {
		return &model.Upgrade{Phase: phase, Completed: completed, Archive: model.Archive{Version: "1.1.0"}}
	}
	for _, c := range []struct {
		name string
		p    ledger.Picture
		want string
	}{
		{"under way", ledger.Picture{Runs: []*model.Upgrade{up(model.PhaseRolling, false)}, Members: members}, "until the upgrade to 1.1.0 is completed"},
		{"held", ledger.Picture{Runs: []*model.Upgrade{up(model.PhaseFinished, false)}, Members: members}, "can be rolled back to 1.0.0"},
		{"completed, one is behind", ledger.Picture{Runs: []*model.Upgrade{up(model.PhaseFinished, true)}, Members: members}, "every member runs this build: n2 runs 1.0.0"},
		{"staged only", ledger.Picture{Runs: []*model.Upgrade{up(model.PhaseStaged, false)}, Members: members}, "n2 runs 1.0.0"},
		{"nothing on record", ledger.Picture{}, "created by an earlier build of 1.0.0"},
	} {
		c.p.Cluster.Version = "1.0.0"
		if got := disabledReason(c.p, self); !strings.Contains(got, c.want) {
			t.Errorf("%s: %q, want %q in it", c.name, got, c.want)
		}
	}
}

func TestFeatures_PendingMigrations(t *testing.T) {
	up := sample.Bringing(model.PhaseFinished, sample.Index)
	r := Migrations(model.Cluster{}, up, []model.Job{sample.JobAt(sample.Form, model.JobRunning, 600, 1000)})
	const want = "; completion waits for the migration of the data: item-form (running, 60 %)"
	if got := waitsForData(ledger.Picture{Runs: []*model.Upgrade{up}}, r); got != want {
		t.Errorf("got %q", got)
	}
	for name, up := range map[string]*model.Upgrade{"staged": sample.Bringing(model.PhaseStaged), "completed": sample.Asking(sample.Bringing(model.PhaseFinished), func(up *model.Upgrade) { up.Completed = true }),
		"done": sample.Bringing(model.PhaseFinished, sample.Form, sample.Index), "none": nil} {
		var p ledger.Picture
		if up != nil {
			p.Runs = append(p.Runs, up)
		}
		if got := waitsForData(p, Migrations(model.Cluster{}, up, nil)); got != "" {
			t.Errorf("%s: got %q", name, got)
		}
	}
}
