package upgrader

import (
	"context"
	"encoding/json"
	"strings"
	"testing"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/peer"
)

// Voters returns all members of the fleet.
func (s *fakeNode) Voters() []string { return s.fleet.ids() }

// fakeProcess implements the draining part of self.Process.
type fakeProcess struct {
	idleProcess
	lame bool
}

func (p *fakeProcess) LameDuck()                   { p.lame = true }
func (p *fakeProcess) Recover()                    { p.lame = false }
func (p *fakeProcess) Quiet(context.Context) error { return nil }

// draining returns a fleet whose first member has claimed its turn and is draining.
func draining(t *testing.T, o model.Options, ids ...string) (c *fleet, process *fakeProcess) {
	c, process = newFleet(t, "", ids...), &fakeProcess{}
	for _, m := range c.members {
		m.answers[peer.PathHealth] = func(context.Context, json.RawMessage) (any, error) { return peer.Health{}, nil }
	}
	plan := c.look("n1").Default().Members
	ref := fsm.TurnRef{ID: stagedID, Member: "n1", Attempt: 1}
	c.done(fsm.OpUpgradeRun, fsm.UpgradeStart{ID: stagedID, Options: o, Members: plan})
	c.done(fsm.OpUpgradeMove, fsm.UpgradeMove{ID: stagedID, From: model.PhaseChecking, To: model.PhaseRolling})
	c.done(fsm.OpTurnGrant, ref)
	c.done(fsm.OpTurnClaim, fsm.TurnClaim{ID: stagedID, Member: "n1", Attempt: 1})
	c.done(fsm.OpTurnStep, fsm.TurnStep{ID: stagedID, Member: "n1", Attempt: 1, From: model.StepClaimed, To: model.StepDraining})
	c.members["n1"].up.Daemon.Turn.Exchange.Process = process
	return c, process
}

func TestDrain_WaitsForQuorum(t *testing.T) {
	c, process := draining(t, model.Options{}, "n1", "n2", "n3")
	u := c.members["n1"].up
	c.members["n2"].down = true
	process.lame = true // an earlier call entered lame-duck mode

	err := u.Daemon.Turn.Drain(t.Context(), c.look("n1"), c.look("n1").Default())

	if want := "while name-of-n1 restarts, 1 of 3 voters would be left, and a quorum is 2: name-of-n2 is down"; err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("%v, want %q", err, want)
	}
	if step := c.look("n1").Default().Member("n1").Step; step != model.StepDraining || process.lame {
		t.Errorf("step %s, lame duck: %t", step, process.lame)
	}
	if got := c.look("n3").Default().Wait.Why; !strings.Contains(got, "name-of-n1 waits before it restarts: while") {
		t.Errorf("recorded obstacle: %q", got)
	}
	c.members["n2"].down = false
	if err := u.Daemon.Turn.Drain(t.Context(), c.look("n1"), c.look("n1").Default()); err != nil {
		t.Fatal(err)
	}
	if step := c.look("n1").Default().Member("n1").Step; step != model.StepLeaving || !process.lame {
		t.Errorf("step %s, lame duck: %t", step, process.lame)
	}
	if got := c.look("n3").Default().Wait.Why; got != "" {
		t.Errorf("the obstacle %q was not cleared", got)
	}
}

func TestDrain_AllowedWithOneVoterDown(t *testing.T) {
	for _, one := range []struct {
		name    string
		options model.Options
		ids     []string
	}{
		{"two voters", model.Options{}, []string{"n1", "n2"}},
		{"quorum ignored", model.Options{Ignore: []string{model.IgnoreQuorum}}, []string{"n1", "n2", "n3"}},
		{"a quorum is left", model.Options{}, []string{"n1", "n2", "n3", "n4", "n5"}},
	} {
		c, _ := draining(t, one.options, one.ids...)
		c.members["n2"].down = true
		if err := c.members["n1"].up.Daemon.Turn.Drain(t.Context(), c.look("n1"), c.look("n1").Default()); err != nil {
			t.Errorf("%s: %v", one.name, err)
		}
		if step := c.look("n1").Default().Member("n1").Step; step != model.StepLeaving {
			t.Errorf("%s: step %s", one.name, step)
		}
	}
}
