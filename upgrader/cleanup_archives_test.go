package upgrader

import (
	"context"
	"testing"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/node"
	"github.com/theseusd/theseus/upgrader/node/nodetest"
	"github.com/theseusd/theseus/upgrader/rollout/sample"
	"github.com/theseusd/theseus/upgrader/self"
	"github.com/theseusd/theseus/upgrader/self/binary"
	"github.com/theseusd/theseus/upgrader/stage"
)

// When the next upgrade is staged, the previous package stays only while one of its migrations may still run.
func TestPreviousPackage_KeptWhileMigrationMayRun(t *testing.T) {
	move, drop := model.Migration{Name: "move", Phase: model.Migrate}, model.Migration{Name: "drop", Phase: model.Contract}
	for name, one := range map[string]struct {
		brings    []model.Migration
		migrated  []string
		completed bool
		stays     bool
	}{
		"no migrations":                          {},
		"data is not migrated":                   {brings: []model.Migration{move}, stays: true},
		"data was migrated, it is not completed": {brings: []model.Migration{move}, migrated: []string{"move"}, stays: true},
		"it is completed":                        {brings: []model.Migration{move}, migrated: []string{"move"}, completed: true},
		"completed, contract pending":            {brings: []model.Migration{move, drop}, migrated: []string{"move"}, completed: true, stays: true},
		"completed, contract done":               {brings: []model.Migration{move, drop}, migrated: []string{"move", "drop"}, completed: true},
	} {
		c := &cleaner{uploads: new(stage.Receiver)}
		p := ledger.Picture{
			Runs: []*model.Upgrade{{ID: "next", Phase: model.PhaseStaged, Archive: model.Archive{Digest: "next"}}},
			Release: &model.Upgrade{ID: "last", Phase: model.PhaseFinished, Completed: one.completed, Migrated: one.migrated,
				Archive: model.Archive{Digest: "last", Migrations: one.brings}},
		}
		if got := c.inUse(p, "last"); got != one.stays {
			t.Errorf("%s: its archive stays: %t", name, got)
		}
		if p.ByID("last") != p.Release || p.ByID("next") != p.Default() || p.ByID("other") != nil {
			t.Errorf("%s: an upgrade is not found by its id", name)
		}
	}
}

// compacts records whether Compact was called.
type compacts struct {
	nodetest.NoCluster
	done bool
}

func (c *compacts) Compact(context.Context, uint64) error { c.done = true; return nil }

// The log is not compacted while members restart, because that would delay the next member's turn.
func TestCleanLog_NotDuringRestarts(t *testing.T) {
	for _, one := range []struct {
		up   model.Upgrade
		want bool
	}{
		{model.Upgrade{Phase: model.PhaseStaged}, true},
		{model.Upgrade{Phase: model.PhaseRolling}, false},
		{model.Upgrade{Phase: model.PhaseVerifying}, false},
		{model.Upgrade{Phase: model.PhaseReverting}, false},
		{model.Upgrade{Phase: model.PhaseFinished}, true},
		{model.Upgrade{Phase: model.PhaseFinished, Turn: &model.Turn{}}, false}, // the turn of a member that was down
		{model.Upgrade{Phase: model.PhaseFailed}, true},
	} {
		one.up.ID = "u"
		log := &compacts{}
		c := cleanerOf(&node.Node{Cluster: log}, nil)
		if acted, err := c.cleanLog(t.Context(), ledger.Picture{Runs: []*model.Upgrade{&one.up}}); err != nil || acted != one.want || log.done != one.want {
			t.Errorf("%s, with a turn: %t: compacted: %t, %v", one.up.Phase, one.up.Turn != nil, log.done, err)
		}
	}
}

func TestMigrating_TrueOnlyDuringDataMigration(t *testing.T) {
	job := func(state model.JobState, phase model.MigrationPhase) ledger.Picture {
		up, j := &model.Upgrade{ID: "u"}, &model.Job{State: state, Migration: &model.JobMigration{Phase: phase}}
		return ledger.Picture{Runs: sample.Runs(up), Jobs: sample.Jobs(up, j)}
	}
	for _, one := range []struct {
		p    ledger.Picture
		want bool
	}{
		{ledger.Picture{}, false},
		{job(model.JobWaiting, model.Expand), true},
		{job(model.JobRunning, model.Migrate), true},
		{job(model.JobRunning, model.Contract), true},
		{job(model.JobFailed, model.Migrate), false},
		{job(model.JobRunning, model.Task), false},
	} {
		if got := migrating(one.p); got != one.want {
			t.Errorf("%+v: %t", one.p.JobOf(one.p.Default()), got)
		}
	}
}

func cleanerOf(n *node.Node, own *binary.Own) *cleaner {
	return &cleaner{Job: &self.Job{Exchange: self.Exchange{Node: n, Own: own}}}
}
