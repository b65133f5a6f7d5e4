package fsm

import (
	"bytes"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/evidence"
)

func (c *commands) inspect(check func(*View) error) {
	c.t.Helper()
	if err := c.View(check); err != nil {
		c.t.Fatal(err)
	}
}

func (c *commands) hostChanges() (all []model.HostChange) {
	c.inspect(func(v *View) error {
		return v.EachHostChange("", func(string, []byte) bool { return true }, func(_ string, one model.HostChange) error {
			all = append(all, one)
			return nil
		})
	})
	return all
}

func (c *commands) claimOn(id, host string) {
	c.rollOn(id, host)
	c.must(OpTurnLease, leaseOf(id, host))
	c.must(OpTurnClaim, TurnClaim{ID: id, Member: host, Attempt: 1})
}

func observation(revision int, changes ...model.HostChange) HostObserve {
	return HostObserve{Member: "n1", Host: evidence.Host{Revision: revision}, Changes: changes}
}

func TestEvidence_IdleRunsDisplaceNothing(t *testing.T) {
	c := estateOf(t, Level, "")
	for n := range receiptsKept + 2 {
		id := fmt.Sprint("run", n)
		if n == 0 {
			c.claimOn(id, "n1")
			c.must(OpTurnStep, TurnStep{ID: id, Member: "n1", Attempt: 1, From: model.StepClaimed, To: model.StepDone})
		} else {
			c.rollOn(id, "n1")
			c.must(OpUpgradeSkip, UpgradeMember{ID: id, Member: "n1"})
		}
		c.must(OpUpgradeMove, UpgradeMove{ID: id, From: model.PhaseRolling, To: model.PhaseFinished})
		c.must(OpUpgradeComplete, UpgradeComplete{ID: id})
		c.must(OpReceiptPut, ReceiptPut{Number: n + 1, Upgrade: id, Idle: n > 0})
	}
	c.inspect(func(v *View) error {
		all, err := v.History()
		if _, found := HistoryItem(all, "run0"); err != nil || !found || len(all) != historyKept+2 {
			t.Errorf("the history has %d runs, the patch among them: %t, %v", len(all), found, err)
		}
		if _, err := (Past{v}).Receipt("run1"); !errors.Is(err, ErrNotFound) {
			t.Errorf("an old idle run's receipt: %v", err)
		}
		_, err = Past{v}.Receipt("run0")
		return err
	})
}

func TestEvidence_KeepsReceiptsOfLevel8(t *testing.T) {
	c := estateOf(t, 8, "")
	c.must(OpReceiptPut, ReceiptPut{Number: 1, Upgrade: "old", Receipt: model.SignedReceipt{Payload: "of-level-8"}})
	if bytes.Contains(c.backup(), []byte("of-level-8")) {
		t.Fatal("level 8 has evidence")
	}
	c.must(OpClusterLevel, ClusterLevel{Before: 8, Level: EstateLevel})
	c.must(OpHostObserve, observation(0))
	if !bytes.Contains(c.backup(), []byte("of-level-8")) {
		t.Error("the backup lacks the receipt")
	}
}

func TestHostObserve_RefusedAroundTurn(t *testing.T) {
	c := estateOf(t, Level, "")
	c.claimOn("p", "n1")
	c.must(OpHostWork, HostWork{ID: "p", Run: 1, Member: "n1", Attempt: 1, Work: model.HostWork{Packages: manyUpdates()}})
	during := c.do(OpHostObserve, observation(0))
	c.must(OpHostGiveUp, HostRef{Member: "n1", By: "eve"})
	after := c.do(OpHostObserve, observation(0))
	forged := c.do(OpHostObserve, observation(1, model.HostChange{By: "eve"}))
	if !errors.Is(during, ErrConflict) || !errors.Is(after, ErrConflict) || !errors.Is(forged, ErrInvalid) {
		t.Errorf("during the turn: %v; after it: %v; in a user's name: %v", during, after, forged)
	}
	if all := c.hostChanges(); len(all) != 1 || all[0].Packages != nil || !strings.Contains(all[0].Failure, "given up by eve") {
		t.Errorf("a turn without a result is recorded as %+v", all)
	}
}

func TestHostObserve_CannotEraseOthers(t *testing.T) {
	large := strings.Repeat("x", 1<<20)
	for name, flood := range map[string]func(c *commands, n int) HostObserve{
		"large changes": func(_ *commands, n int) HostObserve { return observation(n, model.HostChange{Failure: large}) },
		"many changes":  func(_ *commands, n int) HostObserve { return observation(n, make([]model.HostChange, 50000)...) },
		"new names": func(c *commands, n int) HostObserve {
			c.must(OpMemberReport, MemberReport{Member: model.Member{ID: "n1", Name: fmt.Sprint("alias", n)}})
			return HostObserve{Member: "n1", Host: evidence.Host{Distribution: large}}
		},
	} {
		c := estateOf(t, Level, "", "")
		c.must(OpRetentionSet, model.Retention{MiB: evidence.MinMiB})
		c.must(OpHostObserve, HostObserve{Member: "n2", Changes: []model.HostChange{{Booted: "of n2"}}})
		var err error
		for n := 0; n < 20 && err == nil; n++ {
			err = c.do(OpHostObserve, flood(c, n))
		}
		if all := c.hostChanges(); !errors.Is(err, ErrInvalid) || len(all) == 0 || all[0].Booted != "of n2" {
			t.Errorf("%s: the last answer is %v, and %d changes are kept", name, err, len(all))
		}
		c.must(OpHostObserve, HostObserve{Member: "n2", Host: evidence.Host{Revision: 1, Distribution: large}})
	}
}

func TestEvidence_SizeBound(t *testing.T) {
	c := estateOf(t, Level, make([]string, 18)...)
	c.must(OpRetentionSet, model.Retention{MiB: evidence.MinMiB})
	for n := range 18 {
		change := model.HostChange{Booted: fmt.Sprint(n), Failure: strings.Repeat("x", 1<<20)}
		c.must(OpHostObserve, HostObserve{Member: fmt.Sprint("n", n+1), Changes: []model.HostChange{change}})
	}
	if all := c.hostChanges(); len(all) != 15 || all[0].Booted != "3" {
		t.Errorf("%d changes are kept, from number %s on", len(all), all[0].Booted)
	}
	c.inspect(func(v *View) error {
		kept, err := v.Retention()
		v.tx.Bucket(bucketEvidence).ForEach(func(key, value []byte) error {
			if string(key) != evidence.KeyUsage {
				kept.Bytes -= int64(len(key) + len(value))
			}
			return nil
		})
		if kept.Bytes != 0 || kept.Dropped == "" || kept.Days != 400 {
			t.Errorf("without the stored bytes the account is %+v", kept)
		}
		return err
	})
}

func TestEvidence_WrongClockDropsLittle(t *testing.T) {
	c := estateOf(t, Level, "")
	c.must(OpHostObserve, observation(0, make([]model.HostChange, 10)...))
	for i, late := range []Command{New(OpHostObserve, observation(1)), New(OpRetentionSet, model.Retention{Days: 401})} {
		late.At = model.Stamp(time.Now().AddDate(10, 0, 0))
		c.give(late)
		if got, want := len(c.hostChanges()), []int{7, 0}[i]; got != want {
			t.Errorf("%s leaves %d changes, want %d", late.Op, got, want)
		}
	}
}

func TestHostObserve_QuotaRefills(t *testing.T) {
	c := estateOf(t, Level, "")
	c.must(OpRetentionSet, model.Retention{MiB: evidence.MinMiB})
	change := model.HostChange{Failure: strings.Repeat("x", 1<<20)}
	for _, step := range []struct{ day, kept int }{{0, 1}, {0, 2}, {0, 3}, {0, 3}, {50, 4}, {0, 4}, {50, 4}, {150, 5}} {
		one := New(OpHostObserve, observation(len(c.hostChanges()), change))
		one.At = model.Stamp(time.Date(2027, 1, 1+step.day, 0, 0, 0, 0, time.UTC))
		c.give(one)
		if kept := len(c.hostChanges()); kept != step.kept {
			t.Fatalf("%+v: %d changes are kept", step, kept)
		}
	}
}

func TestHostObserve_InMaintenance(t *testing.T) {
	found, silence := model.HostChange{Kind: model.ChangeFound}, model.HostChange{Kind: model.ChangeSilence}
	for level, want := range map[int]string{IdentityLevel: "|||", ServingLevel: "||ann, in maintenance: disk|"} {
		c := estateOf(t, level, "", "")
		c.must(OpMaintenanceEnter, MaintenanceEnter{Maintenance: model.Maintenance{ID: "m", Member: "n1", By: "ann", Reason: "disk"}})
		c.must(OpHostObserve, observation(0, found))
		c.must(OpMaintenanceStep, MaintenanceStep{ID: "m", Member: "n1", From: model.MaintenanceEntering, To: model.MaintenanceEntered})
		c.must(OpHostObserve, observation(1, silence, found))
		c.must(OpHostObserve, HostObserve{Member: "n2", Changes: []model.HostChange{found}})
		var by []string
		for _, one := range c.hostChanges() {
			by = append(by, one.By)
		}
		if got := strings.Join(by, "|"); got != want {
			t.Errorf("level %d: got %q, want %q", level, got, want)
		}
	}
}
