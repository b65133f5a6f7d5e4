package fsm

import (
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/theseusd/theseus/model"
)

// estateOf returns a cluster whose hosts n1, n2 and so on run db in the given clusters.
func estateOf(t *testing.T, level int, clusters ...string) *commands {
	c := newCommands(t)
	c.must(OpClusterInit, ClusterInit{Cluster: model.Cluster{ID: "c", Version: "1.0.0", Level: level}, Admin: model.User{Name: "admin"}})
	for i, cluster := range clusters {
		id := fmt.Sprint("n", i+1)
		c.must(OpMemberReport, MemberReport{Member: model.Member{ID: id, Name: id, Services: []model.Instance{{Service: "db", Cluster: cluster}}}})
	}
	return c
}

func patchOn(id string, hosts ...string) HostsStart {
	start := patchStart(id)
	start.Upgrade.Options = model.Options{On: hosts, More: map[string]string{model.OptionOn: strings.Join(hosts, ","), model.OptionParallel: "9"}}
	start.Upgrade.Members = nil
	for _, host := range hosts {
		start.Upgrade.Members = append(start.Upgrade.Members, model.Progress{ID: host, Step: model.StepWaiting})
	}
	return start
}

func (c *commands) rollOn(id string, hosts ...string) {
	c.t.Helper()
	c.must(OpHostsStart, patchOn(id, hosts...))
	c.must(OpUpgradeMove, UpgradeMove{ID: id, From: model.PhaseChecking, To: model.PhaseRolling})
}

func leaseOf(id, host string) TurnLease {
	return TurnLease{TurnRef: TurnRef{ID: id, Member: host, Attempt: 1, Note: "granted"}}
}

func (c *commands) runByID(id string) (u *model.Upgrade) {
	c.t.Helper()
	if err := c.View(func(v *View) (err error) { u, err = v.Run(id); return err }); err != nil {
		c.t.Fatal(err)
	}
	return u
}

// The leader's own check is not enough: two proposals may be on their way at once.
func TestLeases_InOrderOfTheLog(t *testing.T) {
	c := estateOf(t, Level, "a", "a", "b", "b", "c")
	c.rollOn("p", "n1", "n4")
	c.rollOn("q", "n2", "n3")
	c.answers(ErrConflict, OpHostsStart, patchOn("unaware", "n3"))
	c.must(OpTurnLease, leaseOf("p", "n1"))
	c.answers(ErrConflict, OpTurnLease, leaseOf("p", "n4")) // the first host goes alone
	c.answers(ErrConflict, OpTurnLease, leaseOf("q", "n2"))
	c.answers(ErrConflict, OpTurnGrant, leaseOf("q", "n3").TurnRef)
	silentPeer := leaseOf("q", "n3")
	silentPeer.Seen.Silent = []string{"n4"}
	c.answers(ErrConflict, OpTurnLease, silentPeer)
	c.must(OpTurnLease, leaseOf("q", "n3"))

	beside := func(host string) MaintenanceEnter {
		return MaintenanceEnter{Maintenance: model.Maintenance{Member: host, Beside: true}}
	}
	c.answers(ErrConflict, OpMaintenanceEnter, MaintenanceEnter{Maintenance: model.Maintenance{Member: "n5"}, Beside: []string{"p", "q"}})
	c.answers(ErrConflict, OpMaintenanceEnter, beside("n1"))
	c.answers(ErrConflict, OpMaintenanceEnter, beside("n2"))
	c.must(OpMaintenanceEnter, beside("n5"))

	c.must(OpMemberRemove, MemberRemove{ID: "n1"})
	c.must(OpMaintenanceEnter, beside("n2"))
	if u := c.runByID("p"); len(u.Members) != 1 || u.Members[0].ID != "n4" || u.Turn != nil {
		t.Errorf("after the removal: %+v", u)
	}
}

func TestLeases_MemberRestart(t *testing.T) {
	c := estateOf(t, Level, "a", "b")
	c.rollOn("p", "n1")
	c.must(OpJobMake, JobMake{ID: "j", Action: model.RestartAction})
	c.must(OpJobTake, JobTake{ID: "j"})
	turn := JobProgress{ID: "j", Epoch: 1, Checkpoint: "n1/n2/process"}
	c.must(OpJobProgress, turn)
	c.answers(ErrConflict, OpTurnLease, leaseOf("p", "n1"))
	c.must(OpJobProgress, JobProgress{ID: "j", Epoch: 1, Checkpoint: "n1/n2/"})
	c.must(OpTurnLease, leaseOf("p", "n1"))
	c.answers(ErrConflict, OpJobProgress, turn)
}

func TestRuns_SeveralReachTheHistoryAtOnce(t *testing.T) {
	c := estateOf(t, Level, "a", "b")
	c.rollOn("p", "n1")
	c.rollOn("q", "n2")
	for _, id := range []string{"p", "q"} {
		c.must(OpUpgradeMove, UpgradeMove{ID: id, From: model.PhaseRolling, To: model.PhaseFailed})
	}
	c.rollOn("both", "n1", "n2")
	c.wantHistory("q", "p")
	_ = c.View(func(v *View) error {
		all, key, err := Past{v}.Since("")
		again, _, _ := Past{v}.Since(key)
		if len(all) != 2 || len(again) != 0 || err != nil {
			t.Errorf("%d entries, then %d (%v)", len(all), len(again), err)
		}
		return nil
	})
}

func TestRuns_PausedAtLevel8ArrivesWhole(t *testing.T) {
	c := estateOf(t, 8, "", "", "")
	c.must(OpHostsStart, patchStart("p"))
	c.must(OpHostWork, HostWork{ID: "p", Run: 1, Member: "n2", Work: model.HostWork{Packages: manyUpdates(), Reboot: true}, Note: "planned"})
	c.must(OpUpgradePause, UpgradePause{ID: "p", By: "eve", Note: "paused"})
	before := c.runByID("p")
	c.must(OpClusterLevel, ClusterLevel{Before: 8, Level: EstateLevel})
	c.staged("package")
	if after := c.runByID("p"); !reflect.DeepEqual(before, after) {
		t.Errorf("before %+v\nafter %+v", before, after)
	}
}

func TestRuns_TranscriptIsBounded(t *testing.T) {
	c := estateOf(t, Level, "a")
	start := patchOn("p", "n1")
	for i := range transcriptKept + 3*pageLines {
		start.Upgrade.Transcript = append(start.Upgrade.Transcript, fmt.Sprint(i))
	}
	start.Note = "started"
	c.must(OpHostsStart, start)
	if u := c.runByID("p"); len(u.Transcript) != transcriptKept || u.Transcript[0] != "61" || len(u.Events) != 1 {
		t.Errorf("%d lines from %q on, and %d events", len(u.Transcript), u.Transcript[0], len(u.Events))
	}
}

func manyUpdates() (all []model.PackageChange) {
	for i := range 100 {
		all = append(all, model.PackageChange{Name: fmt.Sprint("libpackage", i), From: "1.2.3-4+deb12u1", To: "1.2.3-4+deb12u2"})
	}
	return all
}

// bytesPerCommand returns the mean size of the pages that bbolt writes for a command in the turns of ten hosts.
func bytesPerCommand(t *testing.T, level, hosts int) int64 {
	c := estateOf(t, level, make([]string, hosts)...)
	start, work := patchStart("p"), model.HostWork{Packages: manyUpdates()}
	start.Upgrade.Members = nil
	for i := range hosts {
		start.Upgrade.Members = append(start.Upgrade.Members, model.Progress{ID: fmt.Sprint("n", i+1), Step: model.StepWaiting, Host: &work})
		start.Upgrade.Transcript = append(start.Upgrade.Transcript, slices.Repeat([]string{strings.Repeat("x", 80)}, 5)...)
	}
	c.must(OpHostsStart, start)
	c.must(OpUpgradeMove, UpgradeMove{ID: "p", From: model.PhaseChecking, To: model.PhaseRolling})
	before, first := c.db.Stats().TxStats, c.next
	for i := range 10 {
		id := fmt.Sprint("n", (i+1)*hosts/10)
		c.must(OpTurnGrant, leaseOf("p", id).TurnRef)
		c.must(OpTurnClaim, TurnClaim{ID: "p", Member: id, Attempt: 1, Note: "claimed"})
		c.must(OpHostWork, HostWork{ID: "p", Run: 1, Member: id, Attempt: 1, Work: model.HostWork{Packages: work.Packages[1:]}, Note: "installs"})
		c.must(OpTurnStep, TurnStep{ID: "p", Member: id, Attempt: 1, From: model.StepClaimed, To: model.StepDone, Note: "done"})
	}
	after := c.db.Stats().TxStats
	return (after.GetPageAlloc() - before.GetPageAlloc()) / int64(c.next-first)
}

func TestRuns_BytesPerCommand(t *testing.T) {
	ten, hundred := bytesPerCommand(t, Level, 10), bytesPerCommand(t, Level, 100)
	t.Logf("%d bytes at 10 hosts, and %d at 100", ten, hundred)
	if hundred > 2*ten {
		t.Fail()
	}
}

func TestMemberRemove_HaltsRun(t *testing.T) {
	for name, last := range map[string]model.Step{"in its turn": model.StepLeaving, "after its turn has failed": model.StepFailed} {
		t.Run(name, func(t *testing.T) {
			for level, want := range map[int]error{EstateLevel: nil, Level: ErrConflict} {
				c := estateOf(t, level, "a", "b")
				c.rollOn("p", "n1", "n2")
				c.must(OpTurnLease, leaseOf("p", "n1"))
				c.must(OpTurnClaim, TurnClaim{ID: "p", Member: "n1", Attempt: 1})
				c.must(OpTurnStep, TurnStep{ID: "p", Member: "n1", Attempt: 1, From: model.StepClaimed, To: last})
				c.must(OpMemberRemove, MemberRemove{ID: "n1"})
				c.answers(want, OpTurnLease, leaseOf("p", "n2"))
			}
		})
	}
}

func TestLeases_EqualAnswersFromLevel10(t *testing.T) {
	for level, want := range map[int]error{EstateLevel: nil, Level: ErrConflict} {
		c := estateOf(t, level, "a")
		c.must(OpMemberReport, MemberReport{Member: model.Member{ID: "n2", Services: []model.Instance{{Service: "db-2", Cluster: "a"}}}})
		c.rollOn("p", "n1")
		c.rollOn("q", "n2")
		c.must(OpTurnLease, leaseOf("p", "n1"))
		c.answers(want, OpTurnLease, leaseOf("q", "n2"))
	}
}
