package simulation

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/drive"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/rollout"
)

// stress adds faults and invariants to a scenario with one upgrade of theseusd. Its decisions are not recorded, and its
// members have no services, so there may be a thousand.
type stress struct {
	dice *rand.Rand // for the processes, under the world's lock

	noisy           bool // some pictures are stale, and some answers are lost
	mishap          mishap
	failures, hangs int // of migrations

	moved    map[string]bool // migrations with changes that can be undone
	finished time.Time       // when the upgrade last reached that phase
	percent  int             // of the current rollback
}

// mishap is a failure that happens once, so that a second run can succeed.
type mishap string

const (
	previousLost    mishap = "previous-lost"    // a rollback finds no binary
	previousCrashes mishap = "previous-crashes" // or one that does not start
	dataLeft        mishap = "data-left"        // the completion finds data that is not migrated
	canaryDoubts    mishap = "canary-doubts"    // the canary fails, and does not blame the build
)

var oldImage, newImage = imageOf("theseusd", "1.0.0"), imageOf("theseusd", "1.1.0")

// strikes reports whether a mishap happens now.
func (w *world) strikes(m mishap) bool {
	defer w.lock()()
	if w.stress == nil || w.stress.mishap != m || oneIn(w.stress.dice, 2) {
		return false
	}
	w.stress.mishap = ""
	w.note("fault", string(m))
	return true
}

// suffer performs an effect in place of daemon.Do, if a mishap strikes it.
func (d daemon) suffer(up *model.Upgrade, a rollout.Action) (struck bool, err error) {
	switch id := d.m.id; {
	case a.Do == rollout.Arm && up.Turn.Back && d.w.strikes(previousLost):
		return true, d.propose(fsm.OpTurnStep, fsm.TurnStep{ID: up.ID, Member: id, Attempt: up.Turn.Attempt, From: up.Member(id).Step,
			To: model.StepFailed, Boot: d.self.Boot, Reason: "no binary", Note: id + ": failed: no binary"})
	case a.Do == rollout.Swap && up.Turn.Back && d.w.strikes(previousCrashes):
		d.swap(up)
		defer d.w.lock()()
		d.m.image, d.m.verdict = d.m.previous, new(d.m.armed)
		return true, nil
	case a.Do == rollout.Prove && d.w.strikes(canaryDoubts):
		proof := model.Proof{Run: up.Runs, Member: a.To, Findings: []string{"slow"}}
		return true, d.propose(fsm.OpUpgradeProof, fsm.UpgradeProof{ID: up.ID, Proof: proof})
	case a.Do == rollout.Complete && d.w.strikes(dataLeft):
		return true, d.propose(fsm.OpUpgradeRemigrate, fsm.UpgradeRemigrate{ID: up.ID, Names: up.Migrated[:1]})
	}
	return false, nil
}

// stressedLoop is the state of a process's loop under stress.
type stressedLoop struct {
	last    ledger.Picture // of the previous pass
	fresh   uint64         // the log index of this pass's picture; 0 if that is stale
	asked   string         // the wait in which it last surveyed the others
	unheard string         // the member whose answer is lost in this pass
}

// passStressed replaces pass. It checks each action before the driver performs it.
func (p *process) passStressed() {
	w := p.w
	defer w.lock()()
	if w.leader == nil || p.mayRest() || w.leader == p.m && p.migrate() {
		return
	}
	picture, last := w.Picture, p.last
	p.last, p.fresh, p.unheard = picture, w.applied, ""
	defer func() { p.fresh = 0 }() // the operator's requests may be refused
	if picture.Members[p.m.id].Boot != p.self.Boot {
		w.must(fsm.OpMemberReport, fsm.MemberReport{Member: p.self})
		p.last = w.Picture
		return
	}
	// A real proposal times out long before another run can begin.
	sameRun := last.Default() == nil || picture.Default() == nil || last.Default().Runs == picture.Default().Runs
	if w.stress.noisy && sameRun && oneIn(w.stress.dice, 8) {
		picture, p.fresh = last, 0
	}
	if on := picture; on.OrRelease(on.Default()) != nil {
		on.Runs = []*model.Upgrade{on.OrRelease(on.Default())}
		var s rollout.Observed
		w.unlocked(func() { s = p.driver.See(on, on.Default()) })
		a := rollout.Next(on.Default(), s)
		w.checkAction(p.m, on, s, a)
		if a.Do != "" && p.fresh == 0 { // a real effect reads the record again first
			return
		}
		if a.Do == rollout.Survey {
			p.asked = rollout.WaitKey(on.Default(), true)
			if w.stress.noisy && oneIn(w.stress.dice, 10) {
				p.unheard = pick(w.stress.dice, w.members...).id
			}
		}
	}
	var err error
	w.unlocked(func() { _, err = p.driver.Drive(p.ctx, picture) })
	if errors.Is(err, drive.ErrNoEffect) {
		w.fail("%s: %v", p.m.id, err)
	}
}

// large reports whether the cluster is too large for work whose cost grows with its square.
func (w *world) large() bool { return len(w.members) >= 20 }

// mayRest lets most members of a large cluster skip most passes.
func (p *process) mayRest() bool {
	up := p.w.record()
	if !p.w.large() || p.w.leader == p.m || p.last.Members == nil || up != nil && up.TurnOf(p.m.id) != nil {
		return false
	}
	if up != nil && (up.Phase == model.PhaseChecking || up.Phase == model.PhaseVerifying) {
		return false
	}
	return !oneIn(p.w.stress.dice, len(p.w.members))
}

// migrate has the leader do the next of the current job's four parts, and reports whether it did.
func (p *process) migrate() bool {
	const parts = 4
	w, s, j := p.w, p.w.stress, p.w.job()
	active := j != nil && j.Migration.Paused == "" && (j.State == model.JobWaiting || j.State == model.JobRunning)
	if !active || s.hangs > 0 && rollout.HoldsWrites(w.record(), j) || oneIn(s.dice, 2) {
		return false
	}
	end := fsm.JobEnd{ID: j.ID, Epoch: j.Epoch, To: model.JobDone}
	switch {
	case j.State == model.JobWaiting || j.Boot != p.self.Boot:
		w.must(fsm.OpJobTake, fsm.JobTake{ID: j.ID, Epoch: j.Epoch, Runner: p.m.id, Boot: p.self.Boot})
	case s.failures > 0 && oneIn(s.dice, 2):
		s.failures--
		end.To, end.Error = model.JobWaiting, "a failure"
		if j.Failures+1 >= rollout.Attempts {
			end.To = model.JobFailed
		}
		w.must(fsm.OpJobEnd, end)
	case j.Done == parts:
		w.must(fsm.OpJobEnd, end)
	default:
		w.must(fsm.OpJobProgress, fsm.JobProgress{ID: j.ID, Epoch: j.Epoch, Done: j.Done + 1, Total: parts, Checkpoint: fmt.Sprint(j.Done + 1)})
	}
	if w.record().Archive.Migration(j.Action).Undo {
		s.moved[j.Action] = !j.Migration.Undo || j.Done < parts
	}
	return true
}
