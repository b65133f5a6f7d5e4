package self

import (
	"context"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/node"
	"github.com/theseusd/theseus/upgrader/node/nodetest"
	"github.com/theseusd/theseus/upgrader/rollout/sample"
)

// oldCluster is the leader n1 of three members with old data. The other two have reported the new version.
type oldCluster struct {
	nodetest.NoCluster
	*store.Store
	t      *testing.T
	levels map[string]int
}

func newOldCluster(t *testing.T, level int) *oldCluster {
	s, err := store.Open(t.TempDir(), store.Options{})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { s.Close() })
	c := &oldCluster{Store: s, t: t, levels: map[string]int{"n1": fsm.Level, "n2": fsm.Level, "n3": fsm.Level}}
	c.commit(fsm.OpClusterInit, fsm.ClusterInit{Cluster: model.Cluster{ID: "c", Version: "1.0.0", Level: level}, Admin: model.User{Name: "admin"}})
	for id, m := range sample.Members() {
		if id != "n1" {
			m.Version, m.Image = "1.9.0", "sha256:this"
		}
		c.commit(fsm.OpMemberReport, fsm.MemberReport{Member: m})
	}
	return c
}

func (c *oldCluster) Leading() bool                         { return true }
func (c *oldCluster) Levels(context.Context) map[string]int { return c.levels }

func (c *oldCluster) Propose(_ context.Context, command fsm.Command) (fsm.Answer, error) {
	if err := c.Gate(command.Encode(), c.look().Cluster); err != nil {
		return fsm.Answer{}, err
	}
	return c.apply(command), nil
}

func (c *oldCluster) apply(command fsm.Command) fsm.Answer {
	return c.Apply([]store.Entry{{Index: c.Applied() + 1, Term: 1, Data: command.Encode()}})[0]
}

func (c *oldCluster) commit(op fsm.Op, body any) {
	c.t.Helper()
	if err := c.apply(fsm.New(op, body)).Err(); err != nil {
		c.t.Fatalf("%s: %v", op, err)
	}
}

func (c *oldCluster) look() ledger.Picture {
	p, err := ledger.Look(c)
	if err != nil {
		c.t.Fatal(err)
	}
	return p
}

func (c *oldCluster) stage(up *model.Upgrade) {
	c.commit(fsm.OpStageAnnounce, fsm.StageAnnounce{Staging: model.Staging{ID: up.ID, Archive: up.Archive}})
	c.commit(fsm.OpStageCommit, fsm.StageCommit{ID: up.ID, Upgrade: *up})
}

func (c *oldCluster) raise() error {
	self := model.Member{ID: "n1", Version: "1.9.0", Image: "sha256:this"}
	return Raiser{Node: &node.Node{Self: self, Records: c, Cluster: c}, Waits: func(string) {}}.Raise(c.t.Context())
}

func TestRaise_ChangesNothingWithoutEveryMember(t *testing.T) {
	for want, change := range map[string]func(map[string]int){
		"the running member n3 is older than release 1.8: complete an upgrade to 1.8 first": func(l map[string]int) { l["n3"] = fsm.OldestLevel - 1 },
		"within 10m0s, because theseusd 1.9.0 must be started on n3":                        func(l map[string]int) { delete(l, "n3") },
		"within 10m0s, because theseusd 1.9.0 must be started on n2":                        func(l map[string]int) { l["n2"] = fsm.OldestLevel },
	} {
		synctest.Test(t, func(t *testing.T) {
			c := newOldCluster(t, fsm.OldestLevel-1)
			change(c.levels)
			before := c.Applied()
			if err := c.raise(); err == nil || !strings.Contains(err.Error(), want) || c.Applied() != before {
				t.Errorf("got %v after %d commands, want %q", err, c.Applied()-before, want)
			}
		})
	}
}

// A member whose binary is not on record could not start again at the new level.
func TestRaise_WaitsForEveryReport(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newOldCluster(t, fsm.FirstLevel)
		c.commit(fsm.OpMemberReport, fsm.MemberReport{Member: sample.Members()["n2"]})
		if err := c.raise(); err == nil || !strings.Contains(err.Error(), "not on record for n2") || c.look().Cluster.Level != fsm.FirstLevel {
			t.Errorf("got %v", err)
		}
	})
}

func TestRaise_ClosesUpgradeOfTheseus(t *testing.T) {
	turn := func(up *model.Upgrade) { up.Turn = &model.Turn{Member: "n2", Attempt: 1} }
	for name, one := range map[string]struct {
		phase    model.Phase
		change   func(*model.Upgrade)
		unstaged bool
		want     string
	}{
		"only staged":       {model.PhaseStaged, func(up *model.Upgrade) { up.Runs = 0 }, false, "staged"},
		"checking":          {model.PhaseChecking, nil, false, "history"},
		"in a turn":         {model.PhaseRolling, turn, false, "history"},
		"reverting":         {model.PhaseReverting, turn, false, "history"},
		"failed":            {model.PhaseFailed, nil, false, "history"},
		"rollback is asked": {model.PhaseFinished, func(up *model.Upgrade) { up.Rollback = "admin" }, false, "history"},
		"unmigrated":        {model.PhaseFinished, func(up *model.Upgrade) { up.Archive.Migrations = sample.Bringing("").Archive.Migrations }, false, "history"},
		"finished":          {model.PhaseFinished, nil, false, "completed"},
		"unstaged":          {model.PhaseFinished, nil, true, "completed"},
		"catching up":       {model.PhaseFinished, func(up *model.Upgrade) { turn(up); up.Completed = true }, false, "completed"},
	} {
		for _, level := range []int{fsm.FirstLevel, fsm.OldestLevel - 1} {
			synctest.Test(t, func(t *testing.T) {
				c, up := newOldCluster(t, level), sample.Rollout()
				up.Phase, up.Runs = one.phase, 1
				if one.change != nil {
					one.change(up)
				}
				c.stage(up)
				if one.unstaged {
					c.commit(fsm.OpUpgradeClear, fsm.UpgradeRef{ID: up.ID})
				}
				err := c.raise()
				if got := c.fate(up.ID); err != nil || got != one.want || c.look().Cluster.Level != fsm.Level {
					t.Errorf("%s at level %d: %s, want %s; error %v", name, level, got, one.want, err)
				}
			})
		}
	}
}

// fate says what has become of an upgrade.
func (c *oldCluster) fate(id string) string {
	p, err := ledger.WithPast(c, c.look(), func(model.Member) bool { return true })
	up := p.ByID(id)
	switch {
	case err != nil:
		return err.Error()
	case up == nil && len(p.Past) == 1 && p.Past[0].Phase == model.PhaseFailed:
		return "history"
	case up == nil:
		return "lost"
	case !up.Completed:
		return string(up.Phase)
	}
	for _, row := range up.Members {
		if row.Step == model.StepWaiting || up.Turn != nil {
			return "a member has yet to install it"
		}
	}
	return "completed"
}
