package fsm

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/google/go-cmp/cmp"
	bolt "go.etcd.io/bbolt"

	"github.com/theseusd/theseus/model"
)

// rolledOut gives each member its turn in the run "u". It also returns the mean size of the pages that bbolt writes for a command.
func rolledOut(t *testing.T, level, members int) (c *commands, bytes int64) {
	c = estateOf(t, level, make([]string, members)...)
	c.staged("u")
	start := UpgradeStart{ID: "u"}
	image, note := strings.Repeat("i", 71), strings.Repeat("x", 80)
	for i := range members {
		start.Members = append(start.Members, model.Progress{ID: fmt.Sprint("n", i+1), Step: model.StepWaiting, Image: image})
	}
	c.must(OpUpgradeStart, start)
	c.must(OpUpgradeMove, UpgradeMove{ID: "u", From: model.PhaseChecking, To: model.PhaseRolling})
	before, first := c.db.Stats().TxStats, c.next
	for _, row := range start.Members {
		c.must(OpTurnGrant, TurnRef{ID: "u", Member: row.ID, Attempt: 1, Note: note})
		c.must(OpTurnClaim, TurnClaim{ID: "u", Member: row.ID, Attempt: 1, Note: note})
		for range 4 {
			c.must(OpUpgradeProbed, UpgradeProbed{ID: "u", Run: 1, Member: "n1", Seen: map[string]model.Probes{row.ID: {}}})
		}
		c.must(OpTurnStep, TurnStep{ID: "u", Member: row.ID, Attempt: 1, From: model.StepClaimed, To: model.StepDone, Note: note})
	}
	after := c.db.Stats().TxStats
	return c, (after.GetPageAlloc() - before.GetPageAlloc()) / int64(c.next-first)
}

// storedRun returns the staged package's run, and the number of its parts.
func (c *commands) storedRun() (u model.Upgrade, parts int) {
	err := c.db.View(func(tx *bolt.Tx) (err error) {
		parts = tx.Bucket(bucketRuns).Stats().KeyN
		u, _, err = NewView(tx).stagedRun()
		return err
	})
	if err != nil {
		c.t.Fatal(err)
	}
	return u, parts
}

func TestStagedRun_BytesPerCommand(t *testing.T) {
	_, ten := rolledOut(t, Level, 10)
	_, hundred := rolledOut(t, Level, 100)
	_, whole := rolledOut(t, EstateLevel, 100)
	t.Logf("%d bytes at 10 members, %d at 100, and %d at 100 as one record", ten, hundred, whole)
	if hundred > 2*ten {
		t.Fail()
	}
}

func TestStagedRun_SplitAfterNewLevel(t *testing.T) {
	c, _ := rolledOut(t, EstateLevel, 10)
	want, parts := c.storedRun()
	slices.SortFunc(want.Impact, func(a, b model.Impact) int { return strings.Compare(a.Member, b.Member) })
	if parts != 0 {
		t.Fatalf("level %d has written %d parts", EstateLevel, parts)
	}
	err := c.db.Update(func(tx *bolt.Tx) error {
		return put(tx, bucketRecords, keyCluster, model.Cluster{ID: "c", Version: "1.0.0", Level: Level})
	})
	if err != nil {
		t.Fatal(err)
	}
	c.must(OpUpgradeNote, UpgradeRef{ID: "u"})
	if got, parts := c.storedRun(); parts == 0 || !cmp.Equal(want, got) {
		t.Errorf("in %d parts:\n%s", parts, cmp.Diff(want, got))
	}
	c.must(OpUpgradeMove, UpgradeMove{ID: "u", From: model.PhaseRolling, To: model.PhaseFailed})
	c.must(OpUpgradeClear, UpgradeRef{ID: "u"})
	if got, parts := c.storedRun(); parts > 0 || got.ID != "" {
		t.Errorf("%d parts are left of the run %q", parts, got.ID)
	}
}

func TestStagedRun_AllocationsPerCommand(t *testing.T) {
	allocations := func(members int) float64 {
		c, _ := rolledOut(t, Level, members)
		return testing.AllocsPerRun(pageLines, func() { c.must(OpUpgradeNote, UpgradeRef{ID: "u", Note: "x"}) })
	}
	if ten, hundred := allocations(10), allocations(100); hundred > 2*ten {
		t.Errorf("%.0f allocations at 10 members, %.0f at 100", ten, hundred)
	}
}

// A command reads neither the transcript nor the probes of a run in parts, and must keep both as in one record.
func TestStagedRun_SecondStart(t *testing.T) { synctest.Test(t, secondStart) } // with a clock that stands still

func secondStart(t *testing.T) {
	runs := func(level int) []model.Upgrade {
		c, _ := rolledOut(t, level, 3)
		c.must(OpUpgradeMove, UpgradeMove{ID: "u", From: model.PhaseRolling, To: model.PhaseFailed})
		c.must(OpUpgradeStart, UpgradeStart{ID: "u", Note: "again"})
		var past []model.Upgrade
		err := c.db.View(func(tx *bolt.Tx) (err error) {
			past, err = list[model.Upgrade](tx, bucketHistory)
			return err
		})
		if err != nil {
			t.Fatal(err)
		}
		current, _ := c.storedRun()
		return append(past, current)
	}
	if diff := cmp.Diff(runs(EstateLevel), runs(Level)); diff != "" {
		t.Error(diff)
	}
}
