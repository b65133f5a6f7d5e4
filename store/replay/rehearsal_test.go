package replay

import (
	"path/filepath"
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
)

// After each command of the scenario, a rehearsal matches a copy that applied the same commands. The
// rehearsal leaves no changes behind.
func TestRehearsal_MatchesReplay(t *testing.T) {
	commands := Scenario(model.Cluster{Version: "1.0.0", Level: fsm.Level})
	lived, err := New(filepath.Join(t.TempDir(), "lived.db"))
	if err != nil {
		t.Fatal(err)
	}
	defer lived.Close()
	c, err := New(filepath.Join(t.TempDir(), "rehearsed.db"))
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	before, err := c.Digest()
	if err != nil {
		t.Fatal(err)
	}
	table, upgrades := fsm.NewTable(), 0
	err = c.Rehearse(func(r *fsm.Rehearsal) error {
		for _, e := range commands.entries {
			if err := lived.applySome(table, []fileEntry{e}); err != nil {
				return err
			}
			command := commandOf(t, e.Data)
			if err := r.Apply(command); err != nil {
				t.Errorf("%s: %v", command.Op, err)
			}
			if seen(t, r.View()) != nil {
				upgrades++
			}
			if err := lived.View(func(v *fsm.View) error {
				if diff := cmp.Diff(seen(t, v), seen(t, r.View())); diff != "" {
					t.Errorf("after %s: %s", command.Op, diff)
				}
				return nil
			}); err != nil {
				return err
			}
			if want, got := digestOf(t, lived), digestSeen(t, r.View()); want != got {
				t.Errorf("after %s: digest %s, want %s", command.Op, got, want)
			}
		}
		return nil
	})
	if err != nil || upgrades == 0 {
		t.Fatalf("%d commands had an upgrade on record, %v", upgrades, err)
	}
	if after := digestOf(t, c); after != before {
		t.Error("the rehearsal changed the copy")
	}
}

// seen returns the current upgrade, or the release record if there is none.
func seen(t *testing.T, v *fsm.View) *model.Upgrade {
	t.Helper()
	u, err := v.Upgrade()
	if err == nil && u == nil {
		u, err = v.Release()
	}
	if err != nil {
		t.Fatal(err)
	}
	return u
}

func digestSeen(t *testing.T, v *fsm.View) string {
	t.Helper()
	d, err := v.Digest()
	if err != nil {
		t.Fatal(err)
	}
	return d
}

func TestRehearsal_ReturnsErrorOfCommand(t *testing.T) {
	c, err := New(filepath.Join(t.TempDir(), "records.db"))
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	if err := c.Rehearse(func(r *fsm.Rehearsal) error {
		if err := r.Apply(fsm.New(fsm.OpTurnGrant, fsm.TurnRef{ID: "u", Member: "n1"})); err != fsm.ErrConflict {
			t.Errorf("turn for an unknown upgrade: %v", err)
		}
		return nil
	}); err != nil {
		t.Fatal(err)
	}
}

func TestRehearsal_ViewReturnsCopies(t *testing.T) {
	c, err := New(filepath.Join(t.TempDir(), "records.db"))
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	if err := c.Rehearse(func(r *fsm.Rehearsal) error {
		for _, command := range slices.Concat(scenarioStaged("u"), []fsm.Command{
			fsm.New(fsm.OpUpgradeStart, fsm.UpgradeStart{ID: "u", Members: scenarioPlan()}), scenarioMove("u", model.PhaseChecking, model.PhaseRolling),
			fsm.New(fsm.OpTurnGrant, fsm.TurnRef{ID: "u", Member: "n1", Attempt: 1})}) {
			if err := r.Apply(command); err != nil {
				t.Fatalf("%s: %v", command.Op, err)
			}
		}
		u := seen(t, r.View())
		u.Turn.Claimed, u.Members[0].Step = true, model.StepFailed
		if u := seen(t, r.View()); u.Turn.Claimed || u.Members[0].Step != model.StepWaiting {
			t.Errorf("a reader modified the cached upgrade: turn %+v, member %+v", u.Turn, u.Members[0])
		}
		return nil
	}); err != nil {
		t.Fatal(err)
	}
}

func digestOf(t *testing.T, c *Copy) string {
	t.Helper()
	digest, err := c.Digest()
	if err != nil {
		t.Fatal(err)
	}
	return digest
}
