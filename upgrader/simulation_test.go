//go:build !race || sweep

package upgrader

import (
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/policy"
	"github.com/theseusd/theseus/upgrader/report"
	"github.com/theseusd/theseus/upgrader/rollout"
	"github.com/theseusd/theseus/upgrader/rollout/sample"
	"github.com/theseusd/theseus/upgrader/transcript"
)

// checkAction checks a member's next action against the invariants.
func (w *world) checkAction(m *simulated, p ledger.Picture, s rollout.Observed, a rollout.Action) {
	switch body := a.Body.(type) {
	case fsm.TurnRef:
		if a.Op != fsm.OpTurnWithdraw {
			w.checkGrant(m, p, s, body.Member)
		}
	case fsm.TurnClaim:
		w.checkNoRequest(m, p)
	case fsm.UpgradeRevert:
		for name, is := range w.moved {
			if is {
				w.fail("members are reverted before migration %s is undone", name)
			}
		}
		w.checkImages(p, "is to be reverted", func(row model.Progress, image string) bool {
			return image == row.Image || slices.Contains(body.Going, row.ID)
		})
	case fsm.UpgradeReverted:
		w.checkImages(p, "is reverted", func(row model.Progress, image string) bool {
			return body.Back != model.BackDone || image == row.Image && row.Step == model.StepReverted
		})
	case fsm.UpgradeComplete:
		if p.Upgrade.Turn != nil {
			w.fail("completed, and it is still the turn of %s", p.Upgrade.Turn.Member)
		}
		if lasted := w.now.Sub(w.ended); p.Upgrade.ID == w.picture.Record().ID && lasted < p.Upgrade.Options.Soak {
			w.fail("completed after a soak of %s", lasted)
		}
	case fsm.JobMigrate:
		w.checkMigration(p, body)
	case fsm.UpgradeMove:
		w.checkImages(p, "is upgraded", func(row model.Progress, image string) bool {
			if body.From == model.PhaseMigrating && image != sample.NewImage { // it fell back after its verification
				return strings.Contains(body.Final, row.ID)
			}
			return body.To != model.PhaseFinished || image == sample.NewImage && row.Verified
		})
	}
	if a.Do == rollout.HandOver {
		w.checkNoRequest(m, p)
		for _, row := range p.Upgrade.Members {
			if p.Upgrade.Phase != model.PhaseFailed && row.ID != m.id && rollout.Look(p.Upgrade, s).YetToGo(row) {
				w.fail("%s hands over while %s still waits for its turn", m.id, row.ID)
			}
		}
	}
	w.checkFloor(m, p, s, a)
}

// checkMigration checks that a migration runs at the right time: before the first turn, after the last one,
// or after completion.
func (w *world) checkMigration(p ledger.Picture, body fsm.JobMigrate) {
	u := p.Upgrade
	all := func(image string) bool {
		for _, m := range p.Members {
			if m.Image != image {
				return false
			}
		}
		return true
	}
	right := u.Completed
	switch u.Archive.Migration(body.Action).Phase {
	case model.Expand:
		right = u.Phase == model.PhaseChecking && all(sample.OldImage) || u.Runs > 1 || all(sample.NewImage)
	case model.Migrate:
		right = all(sample.NewImage) && !u.Completed && u.Turn == nil
	}
	if !right || rollout.Called(rollout.Situation{U: u}) {
		w.fail("migration %s starts at the wrong time", body.Action)
	}
}

// checkImages checks a statement about all participants against the images that they run.
func (w *world) checkImages(p ledger.Picture, claimed string, right func(row model.Progress, image string) bool) {
	for _, row := range p.Upgrade.Members {
		if image := p.Members[row.ID].Image; rollout.Included(row) && !right(row, image) {
			w.fail("want that every member %s, but %s is %s and runs %s", claimed, row.ID, row.Step, image)
		}
	}
}

// checkGrant checks the grant of a turn: the other participants have answered, observers go first, the leader
// gets no turn, and a quorum remains.
func (w *world) checkGrant(m *simulated, p ledger.Picture, s rollout.Observed, to string) {
	w.checkNoRequest(m, p)
	if to == m.id {
		if len(w.voters) > 1 {
			w.fail("%s gives itself the turn", m.id)
		}
		return // a sole voter needs no survey
	}
	if m.asked != rollout.WaitKey(p.Upgrade, true) {
		w.fail("%s grants %s the turn without a new survey", m.id, to)
	}
	left := len(w.voters) - 1
	for id := range w.members {
		row := p.Upgrade.Member(id)
		if row == nil || id == m.id || id == to && p.Upgrade.Phase != model.PhaseFailed {
			continue
		}
		if rollout.Included(*row) && !s.Answered[id] {
			w.fail("%s gives %s the turn, and %s has not answered", m.id, to, id)
		}
		if w.votes(id) && !s.Answered[id] {
			left--
		}
		if w.votes(to) && !w.votes(id) && rollout.Look(p.Upgrade, s).YetToGo(*row) {
			w.fail("%s gives voter %s the turn, and observer %s is yet to go", m.id, to, id)
		}
	}
	if w.votes(to) && len(w.voters) > 2 && left < len(w.voters)/2+1 && len(w.options.Ignore) == 0 {
		w.fail("%s gives %s the turn, and %d of %d voters are left", m.id, to, left, len(w.voters))
	}
}

func (w *world) checkNoRequest(m *simulated, p ledger.Picture) {
	if u := p.Upgrade; u.Stop || u.Paused != nil || u.Rollback != "" {
		w.fail("%s starts a turn or handover despite a stop, pause or rollback request", m.id)
	}
}

// checkFloor checks that a leader on the wrong side of the minimum leader version (the floor) does nothing
// but hand over, for a limited number of tries. It also checks that the first leader beyond the floor updates
// the floor before anything else, unless a turn is open.
func (w *world) checkFloor(m *simulated, p ledger.Picture, s rollout.Observed, a rollout.Action) {
	u := p.Upgrade
	if a.Do == rollout.StepAside && s.Tries >= rollout.Attempts {
		w.fail("%s steps aside for the %dth time", m.id, s.Tries+1)
	}
	if !s.Leading || u.Turn != nil || u.Phase == model.PhaseStaged || u.Phase == model.PhaseChecking {
		return
	}
	newer := func(version string) bool { return s.Floor != "" && policy.Older(s.Floor, version) }
	older := func(version string) bool { return s.Floor != "" && policy.Older(version, s.Floor) }
	wrong, beyond, through := older, newer, []model.Step{model.StepDone, model.StepSkipped}
	if u.Phase == model.PhaseReverting {
		wrong, beyond, through = newer, older, []model.Step{model.StepReverted}
	}
	hasSuccessor := slices.ContainsFunc(u.Members, func(row model.Progress) bool {
		return row.ID != m.id && w.votes(row.ID) && slices.Contains(through, row.Step) && !wrong(p.Members[row.ID].Version)
	})
	if wrong(s.Version) && hasSuccessor && s.Tries < rollout.Attempts && a.Do != rollout.StepAside {
		w.fail("%s leads on %s, on the wrong side of the floor %s, and does %q %s", m.id, s.Version, s.Floor, a.Do, a.Op)
	}
	first := u.Phase != model.PhaseReverting && s.Floor == "" && policy.Older(s.Gate, s.Version)
	if (beyond(s.Version) || first) && a.Op != fsm.OpClusterFloor {
		w.fail("%s leads on %s, beyond the floor %q, and it does %q %s", m.id, s.Version, s.Floor, a.Do, a.Op)
	}
}

// checkSwap checks that a restarting member holds the turn and does not lead, and that no other member is
// swapping.
func (w *world) checkSwap(m *simulated) {
	up := w.picture.Record()
	if up.Turn == nil || up.Turn.Member != m.id || !up.Turn.Claimed {
		w.fail("%s leaves without holding the turn", m.id)
	}
	if w.leader == m.id && len(w.voters) > 1 {
		w.fail("%s leaves while it leads", m.id)
	}
	for _, other := range w.members {
		if other != m && other.swapping {
			w.fail("%s leaves while %s is out", m.id, other.id)
		}
	}
}

func (w *world) checkAlways() {
	u := w.upgrade()
	if u == nil {
		return
	}
	for _, row := range u.Members {
		switch row.Step {
		case model.StepClaimed, model.StepDraining, model.StepLeaving, model.StepProbation:
			if u.Turn == nil || u.Turn.Member != row.ID {
				w.fail("%s is %s, and it is not its turn", row.ID, row.Step)
			}
		}
	}
	if len(w.ids) < 20 {
		w.checkWaitExplained()
		w.checkProgress()
		w.checkTranscript()
	}
}

// checkTranscript checks that the parsed transcript matches the recorded phase and steps.
func (w *world) checkTranscript() {
	u, last := w.upgrade(), map[string]transcript.Line{}
	for _, l := range report.Lines(u, slices.Collect(maps.Values(w.picture.Members))) {
		if l.Begins() {
			clear(last)
		}
		last[l.Member], last[""] = l, l
	}
	if last[""].Phase != u.Phase {
		w.fail("the transcript says %q of an upgrade that is %s", last[""].Phase, u.Phase)
	}
	for _, row := range u.Members {
		if claimed := last[w.picture.Members[row.ID].Name].Step; claimed != "" && claimed != row.Step {
			w.fail("the transcript says that %s is %s, and it is %s", row.ID, claimed, row.Step)
		}
	}
}

// checkProgress checks that a rollback's progress never decreases.
func (w *world) checkProgress() {
	if w.upgrade().Phase != model.PhaseReverting {
		w.percent = 0
		return
	}
	now := report.Percent(w.upgrade())
	if now < w.percent || now > 100 {
		w.fail("%d %% of the rollback are done, and it was %d %%", now, w.percent)
	}
	w.percent = now
}

// checkWaitExplained checks that every wait has a description and at least one choice.
func (w *world) checkWaitExplained() {
	got := report.Waiting(w.picture)
	if w.upgrade().Completed {
		if got != nil && w.over() {
			w.fail("completed, and it waits for %+v", got)
		}
		return
	}
	if got == nil || got.What == "" || len(got.Choices) == 0 || slices.Contains(got.Choices, "") {
		w.fail("the wait has no description or choices: %+v", got)
	}
}

// conclude runs the world to its end without faults, with an operator deciding whenever it is idle. It
// returns the number of decisions.
func (w *world) conclude() (decisions int) {
	for {
		w.settle()
		if w.over() {
			w.checkEnd()
			return decisions
		}
		w.checkIdle()
		if decisions++; decisions > 12+2*len(w.migrations) {
			w.fail("no end after %d decisions", decisions)
		}
		w.decide()
	}
}

// checkIdle checks that the upgrade is idle only while it waits for an operator.
func (w *world) checkIdle() {
	u := w.upgrade()
	w.checkWaitExplained()
	switch {
	case u.Paused != nil, u.Phase == model.PhaseStaged:
	case w.picture.Job != nil && w.picture.Job.State == model.JobFailed && u.Phase != model.PhaseChecking, rollout.Stalled(w.picture.Job):
	case u.Stop, u.Rollback != "", u.Turn != nil:
		w.fail("idle with an open turn or request")
	case u.Phase == model.PhaseFinished && u.Options.Mode == model.ModeBackground && len(rollout.Unfinished(u, model.Expand, model.Migrate)) == 0:
	case u.Phase == model.PhaseFinished && (u.Options.Hold || w.build == dying || w.anyStep(model.StepFailed, model.StepReverted)):
	case u.Phase == model.PhaseFailed:
		w.checkFailed()
	default:
		w.fail("idle without waiting for an operator")
	}
}

func (w *world) anyStep(steps ...model.Step) bool {
	return slices.ContainsFunc(w.upgrade().Members, func(row model.Progress) bool { return slices.Contains(steps, row.Step) })
}

// checkFailed checks that a failed upgrade gives a reason, and that no member runs the build that it was
// reverted from.
func (w *world) checkFailed() {
	u := w.upgrade()
	if u.Final == "" {
		w.fail("failed, and it does not say why")
	}
	for _, row := range u.Members {
		m := w.members[row.ID]
		if u.Back == model.BackDone && rollout.Included(row) && m.image != sample.OldImage {
			w.fail("rolled back, and %s runs %s", m.id, m.image)
		}
		if w.build == dying && m.image == sample.NewImage {
			w.fail("%s runs a build that cannot run", m.id)
		}
	}
	if f := w.picture.Cluster.Floor; u.Back == model.BackDone && f != "" && f != u.From {
		w.fail("rolled back, and the floor is %s", f)
	}
}

// decide takes an operator's action that moves the upgrade toward its end.
func (w *world) decide() {
	u := w.upgrade()
	ref := fsm.UpgradeRef{ID: u.ID}
	switch {
	case u.Paused != nil:
		w.logf("the operator resumes")
		w.must(fsm.OpUpgradeResume, ref)
	case rollout.MovesBack(u) && w.roll("go on", 3) == 0:
		w.logf("the operator cancels the rollback")
		w.must(fsm.OpRollbackCancel, fsm.UpgradeRef{ID: u.ID})
	case w.picture.Job != nil && w.picture.Job.State == model.JobFailed:
		w.logf("the operator retries %s", w.picture.Job.ID)
		w.must(fsm.OpJobTrigger, fsm.JobAsk{ID: w.picture.Job.ID})
	case rollout.Stalled(w.picture.Job):
		w.hangs--
		w.logf("the operator resumes %s", w.picture.Job.ID)
		w.must(fsm.OpJobPace, fsm.JobPace{ID: w.picture.Job.ID})
	case u.Phase == model.PhaseFinished && !u.Completed && (len(rollout.Unfinished(u, model.Expand, model.Migrate)) > 0 || w.roll("back or complete", 4) == 0):
		w.logf("the operator requests a rollback")
		w.must(fsm.OpUpgradeRollback, fsm.UpgradeRollback{ID: u.ID, By: "admin"})
	case u.Phase == model.PhaseFinished:
		w.complete()
	case w.runs < 4 && (w.build != dying || w.runs < 2) && w.roll("again", 4) > 0 && w.start():
	default:
		w.logf("the operator unstages")
		w.must(fsm.OpUpgradeClear, ref)
	}
}

// complete completes the upgrade without the members that lag behind.
func (w *world) complete() {
	u := w.upgrade()
	var without []string
	for id, m := range w.picture.Members {
		if m.Image != sample.NewImage {
			without = append(without, id)
		}
	}
	w.logf("the operator completes without %v", without)
	w.must(fsm.OpUpgradeComplete, fsm.UpgradeComplete{ID: u.ID, Version: u.Archive.Version, Without: without})
	w.left = without
}

func (w *world) checkEnd() {
	if w.upgrade() == nil {
		w.checkLeader()
		return
	}
	w.checkWaitExplained()
	for _, m := range w.members {
		if m.image != sample.NewImage && !slices.Contains(w.left, m.id) {
			w.fail("completed, and %s runs %s", m.id, m.image)
		}
	}
	if v := w.picture.Cluster.Version; v != "1.1.0" {
		w.fail("completed, and the cluster version is %s", v)
	}
}

// checkLeader checks that after an unstage the leader is not below the floor, unless all voters are.
func (w *world) checkLeader() {
	floor := w.picture.Cluster.Floor
	leads := w.leader != "" && policy.Older(w.members[w.leader].version(), floor)
	if floor != "" && leads && slices.ContainsFunc(w.voters, func(id string) bool { return !policy.Older(w.members[id].version(), floor) }) {
		w.fail("%s leads, below the floor %s", w.leader, floor)
	}
}

// seededRoll returns a source of random choices for a seed.
func seededRoll(seed uint64) func(string, int) int {
	r := rand.New(rand.NewPCG(seed, 0))
	return func(_ string, n int) int { return r.IntN(n) }
}

// anySetting generates a small cluster and its faults.
func anySetting(roll func(string, int) int) setting {
	s := setting{
		voters: 1 + roll("voters", 7), observers: roll("observers", 3), left: roll("left out", 2),
		build: build(roll("build", 3)), faults: roll("faults", 8), elections: roll("elections", 8), acts: roll("acts", 5), mute: 10, mishaps: map[mishap]bool{},
		options: model.Options{Deadline: time.Hour, Probation: 10 * time.Second},
	}
	if roll("mishap at all", 3) == 0 {
		s.mishaps[mishap(roll("mishap", int(mishapKinds)))] = true
	}
	if roll("soak at all", 3) == 0 {
		s.options.Soak = time.Duration(roll("soak", 3)) * 20 * time.Minute
	}
	if roll("migrations at all", 2) == 0 {
		s.migrations, s.failures = anyMigrations(roll), roll("failures", 8)
		s.hangs = max(0, roll("hangs", 5)-2)
		if roll("undo at all", 3) == 0 {
			for i, m := range s.migrations {
				s.migrations[i].Undo = m.Phase == model.Migrate && roll("undo", 3) > 0
			}
		}
		s.options.Mode = []string{"", model.ModeBackground}[roll("mode", 2)]
	}
	if s.options.Hold = roll("hold", 4) == 0; s.options.Hold || s.options.Mode != "" {
		s.options.Soak = 0
	}
	if roll("roll back", 2) == 0 {
		s.options.OnFailure = model.OnFailureRollback
	}
	if roll("hold after", 4) == 0 {
		s.options.HoldAfter = 1 + roll("so many", s.voters+s.observers)
	}
	if roll("ignore quorum", 6) == 0 {
		s.options.Ignore = []string{model.IgnoreQuorum}
	}
	return s
}

func TestSim_GoodBuildSurvivesKills(t *testing.T) {
	c := emptyRecords(t)
	rapid.Check(t, func(rt *rapid.T) {
		roll := rapidRoll(rt)
		s := anySetting(roll)
		s.build, s.faults, s.acts, s.mishaps, s.options.Hold, s.options.HoldAfter = build(roll("flaky", 2)), 0, 0, nil, false, 0
		s.elections, s.failures, s.hangs, s.options.Mode = 0, 0, 0, ""
		kills := roll("kills", rollout.Attempts)
		inWorld(rt, c, s, roll, func(w *world) {
			for range kills {
				w.runWithFaults(roll("moves", 100))
				w.kill(w.members[w.likely()])
			}
			w.runWithFaults(roll("moves", 100))
			if w.conclude() > 0 {
				w.fail("the upgrade needed an operator")
			}
		})
	})
}

func TestSim_AlwaysEnds(t *testing.T) {
	c := emptyRecords(t)
	rapid.Check(t, func(rt *rapid.T) {
		roll := rapidRoll(rt)
		inWorld(rt, c, anySetting(roll), roll, func(w *world) {
			w.runWithFaults(roll("moves", 400))
			w.conclude()
		})
	})
}

// Operators pause, resume, roll back, stop and start at random, mostly between grant and claim. No new turn
// may begin after a request.
func TestSim_OperatorRequests(t *testing.T) {
	c := emptyRecords(t)
	rapid.Check(t, func(rt *rapid.T) {
		roll := rapidRoll(rt)
		s := anySetting(roll)
		s.build, s.acts, s.mishaps, s.faults = good, 3+roll("more acts", 12), nil, 0
		inWorld(rt, c, s, roll, func(w *world) {
			w.runWithFaults(100 + roll("moves", 300))
			w.conclude()
		})
	})
}

// A rollback that fails on a member is reported as failed.
func TestSim_FailedRollback(t *testing.T) {
	c := emptyRecords(t)
	rapid.Check(t, func(rt *rapid.T) {
		roll := rapidRoll(rt)
		s := anySetting(roll)
		s.build, s.acts, s.elections = good, 0, 0
		s.mishaps = map[mishap]bool{[]mishap{previousBinaryLost, previousCrashes}[roll("mishap", 2)]: true}
		inWorld(rt, c, s, roll, func(w *world) {
			w.runWithFaults(100 + roll("moves", 300))
			if u := w.upgrade(); u != nil && !u.Completed {
				w.apply(fsm.OpUpgradeRollback, fsm.UpgradeRollback{ID: u.ID, By: "admin"})
			}
			w.conclude()
		})
	})
}

// A member's disk is restored before, during or between two migrations. The upgrade completes without an operator.
func TestSim_OldBinaryWhileMigrating(t *testing.T) {
	c := emptyRecords(t)
	s := setting{voters: 3, options: model.Options{Deadline: time.Hour},
		migrations: []model.Migration{{Name: "first", Phase: model.Migrate}, {Name: "second", Phase: model.Migrate}}}
	for moves := range 60 {
		inWorld(t, c, s, seededRoll(1), func(w *world) {
			w.calm = true
			for i, left := 0, moves; left >= 0; i++ {
				if i > 10000 {
					w.fail("no migration begins")
				}
				w.move(w.ids[i%3])
				if w.upgrade().Phase == model.PhaseMigrating || left < moves {
					left--
				}
			}
			w.restoreDisk(w.members[w.ids[moves%3]])
			if w.settle(); !w.upgrade().Completed {
				w.fail("restored after %d moves: the upgrade is not completed", moves)
			}
			w.checkEnd()
		})
	}
}

// S8: members of either version are elected at any moment, in both directions.
func TestSim_MinLeaderVersionDuringElections(t *testing.T) {
	c := emptyRecords(t)
	rapid.Check(t, func(rt *rapid.T) {
		roll := rapidRoll(rt)
		s := anySetting(roll)
		s.voters, s.build, s.mishaps, s.faults, s.options.HoldAfter = 3+roll("more voters", 4), good, nil, roll("few faults", 2), 0
		s.acts, s.elections = 0, 20
		inWorld(rt, c, s, roll, func(w *world) {
			w.runWithFaults(100 + roll("moves", 300))
			if u := w.upgrade(); u != nil && !u.Completed && w.roll("back", 2) == 0 {
				w.elections = 20
				w.apply(fsm.OpUpgradeRollback, fsm.UpgradeRollback{ID: u.ID, By: "admin"})
				w.runWithFaults(100 + roll("moves", 300))
			}
			w.conclude()
		})
	})
}

// manyMembers returns a setting of the given size in which the rollout usually succeeds.
func manyMembers(size int, roll func(string, int) int) setting {
	s := anySetting(roll)
	s.voters = 1 + roll("voters of many", min(size, 99))
	s.observers, s.build, s.mishaps = size-s.voters, build(roll("flaky", 2)), nil
	return s
}

func TestSim_LargeCluster(t *testing.T) {
	if testing.Short() {
		t.Skip("takes long")
	}
	roll := seededRoll(1)
	s := manyMembers(largeCluster, roll)
	s.acts, s.faults, s.options.HoldAfter = 0, 2, 0
	inWorld(t, emptyRecords(t), s, roll, func(w *world) {
		w.runWithFaults(20000)
		w.conclude()
		if w.upgrade() == nil {
			t.Error("the upgrade was unstaged")
		}
	})
}

func TestSim_RollbackAtManySizes(t *testing.T) {
	if testing.Short() {
		t.Skip("takes long")
	}
	c := emptyRecords(t)
	for seed, size := range manySizes() {
		roll := seededRoll(uint64(seed))
		s := manyMembers(size, roll)
		s.migrations, s.options.HoldAfter, s.options.Soak = nil, 1+roll("hold after", size-1), 0
		inWorld(t, c, s, roll, func(w *world) {
			w.settle()
			if u := w.upgrade(); u.Paused == nil || !w.anyStep(model.StepDone) {
				w.fail("hold-after did not pause the upgrade")
			}
			w.must(fsm.OpUpgradeRollback, fsm.UpgradeRollback{ID: w.upgrade().ID, By: "admin"})
			w.runWithFaults(roll("moves", 20*size))
			w.conclude()
		})
	}
}

func TestSim_RolloutAtManySizes(t *testing.T) {
	if testing.Short() {
		t.Skip("takes long")
	}
	c := emptyRecords(t)
	for seed := range uint64(40) {
		roll := seededRoll(seed)
		size := 8 + roll("size", 8<<roll("magnitude", 5))
		inWorld(t, c, manyMembers(size, roll), roll, func(w *world) {
			w.runWithFaults(roll("moves", 20*size))
			w.conclude()
		})
	}
}
