package fsm

import (
	"fmt"
	"strings"
	"testing"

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
		u, _, err = stagedRun(tx)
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
