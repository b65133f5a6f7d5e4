package turn

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/theseusd/theseus/internal/os/sleep"
	"github.com/theseusd/theseus/internal/text/timetext"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/patch"
	"github.com/theseusd/theseus/model/spec"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/agent"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/rollout"
)

// The intervals of the watch over a run's first hosts, in units of Config.Poll.
const (
	bakePolls    = 2  // between two looks at their reports
	verdictPolls = 10 // for which a fault must last
	// lateAskPolls is between two rounds of probes and client checks, after the first hour.
	lateAskPolls = 15 * InventoryPolls
)

// bakeWatch is the leader's memory of the watch.
type bakeWatch struct {
	*Agent
	task    *agent.Task
	began   time.Time
	checked time.Time
	asked   time.Time            // when the last check has found the instances well, by their probes and client checks
	consent consent              // at that time
	waiting time.Time            // since when a first host is not known to be well; zero if all are
	faulty  map[string]time.Time // by member, the start of its present fault
}

// watchFirst runs on the leader while the first hosts of a run bake. It stops the clock while one of them is not known to be well.
// It ends when one has a lasting fault, or when the others may follow.
func (a *Agent) watchFirst(ctx context.Context, t *agent.Task) error {
	w := bakeWatch{Agent: a, task: t, began: time.Now(), faulty: map[string]time.Time{}}
	var archive sync.WaitGroup
	defer archive.Wait()
	watching, stop := context.WithCancel(ctx)
	defer stop()
	archive.Go(func() { a.watchArchive(watching, t.Upgrade) })
	for sleep.For(ctx, bakePolls*a.Poll) {
		p, err := a.Look()
		up := p.ByID(t.Upgrade.ID)
		if err != nil || up == nil || up.Bake == nil {
			return cmp.Or(err, errors.New("the run no longer bakes"))
		}
		ends := up.Bake.Passed >= spec.BakeTime(up.Options) && up.Paused == nil && rollout.InWindow(up.Options, time.Now())
		ends = ends && !othersHeld(p, up)
		present, err := a.consentOf(p, up)
		if err != nil {
			return err
		}
		if present == w.consent && !w.checkDue(p, up, ends) {
			continue
		}
		w.consent = present
		found := w.check(ctx, p, up, ends)
		t.Outcome = w.failure(ctx, p, up, found)
		if t.Outcome.Op != "" || ctx.Err() != nil {
			break
		}
		well, err := w.record(ctx, p, up, found)
		if err != nil {
			return err
		}
		if well && !ends {
			if err := w.creditEarlier(ctx, up); err != nil {
				return err
			}
		}
		if ends && well {
			stop()
			archive.Wait()
			t.Outcome = a.endBake(ctx, p, up)
			break
		}
	}
	return ctx.Err()
}

// check judges the first hosts. Probes and client checks write to the services' logs, so late in a bake most checks leave them out.
// The last one does not, nor one that follows a fault.
func (w *bakeWatch) check(ctx context.Context, p ledger.Picture, up *model.Upgrade, ends bool) []firstHost {
	last := ends && w.waiting.IsZero()
	overdue := time.Since(w.asked) >= lateAskPolls*w.Poll
	askServices := last || overdue || reportsFault(p, up) || w.monitor.WatchesClosely(up.Bake, w.began)
	found := w.checkFirstHosts(ctx, p, up, askServices)
	w.checked = time.Now()
	switch {
	case slices.ContainsFunc(found, func(h firstHost) bool { return h.Cause != "" }):
		w.asked = time.Time{}
	case askServices:
		w.asked = w.checked
	}
	return found
}

// creditEarlier shortens the bake by the time that its updates have behind them.
func (w *bakeWatch) creditEarlier(ctx context.Context, up *model.Upgrade) error {
	earlier, err := w.bakedEarlier(up.ID, w.consent.waived)
	if err != nil || earlier-up.Bake.Earlier <= spec.BakeStep(up.Options) {
		return err
	}
	note := "its updates have " + timetext.Span(earlier.Truncate(time.Second)) + " of the bake behind them"
	if w.consent.waived {
		note = "an approval shortens the bake by " + timetext.Span(earlier.Truncate(time.Second))
	}
	return w.Propose(ctx, fsm.OpRunBake,
		fsm.RunBake{ID: up.ID, Run: up.Runs, Watch: true, Bake: model.Bake{Earlier: earlier}, Note: note})
}

// checkDue reports whether to ask the first hosts, which costs each a look at all of its units. The longer the clock stands,
// the less often they are asked.
func (w *bakeWatch) checkDue(p ledger.Picture, up *model.Upgrade, ends bool) bool {
	every := InventoryPolls * w.Poll
	switch whole := spec.BakeTime(up.Options); {
	case len(w.faulty) > 0, spec.AwaitsApproval(up) && reportsFault(p, up):
		return true
	case !w.waiting.IsZero():
		every = min(every, max(time.Since(w.waiting)/10, 2*bakePolls*w.Poll))
	case ends || reportsFault(p, up):
		return true
	case up.Bake.Passed < whole:
		every = min(every, max(whole/10, verdictPolls*w.Poll))
	}
	return time.Since(w.checked) >= every
}

// reportsFault reports whether a first host has reported an unhealthy instance.
func reportsFault(p ledger.Picture, up *model.Upgrade) bool {
	return slices.ContainsFunc(spec.FirstHosts(up), func(row model.Progress) bool {
		return slices.ContainsFunc(p.Members[row.ID].Services, isUnhealthy)
	})
}

// failure returns the command that halts the run, or the zero Action.
func (w *bakeWatch) failure(ctx context.Context, p ledger.Picture, up *model.Upgrade, found []firstHost) rollout.Action {
	if len(found) == 0 {
		const final = "all of its first hosts were removed from the cluster, so its versions are not proven"
		return rollout.Action{Op: fsm.OpUpgradeMove,
			Body: fsm.UpgradeMove{ID: up.ID, From: up.Phase, To: model.PhaseFailed, Final: final, Note: "failed: " + final}}
	}
	before := w.faulty
	w.faulty = map[string]time.Time{}
	for _, h := range found {
		if len(h.crashes) > 1 {
			return w.failBake(ctx, p, up, h.Member, "it has ended twice without a shutdown", blameQuestion{})
		}
		if h.Cause != model.BakeFault {
			continue
		}
		w.faulty[h.Member] = cmp.Or(before[h.Member], time.Now())
		if time.Since(w.faulty[h.Member]) >= verdictPolls*w.Poll {
			return w.failBake(ctx, p, up, h.Member, h.Why, h.faulty)
		}
	}
	return rollout.Action{}
}

// record stops or starts the clock, and reports whether it runs on.
func (w *bakeWatch) record(ctx context.Context, p ledger.Picture, up *model.Upgrade, found []firstHost) (well bool, err error) {
	c := fsm.RunBake{ID: up.ID, Run: up.Runs, Watch: true, Bake: model.Bake{Crashes: slices.Clone(up.Bake.Crashes)}}
	waits := bakeWaits(p, up, slices.Concat(found, alertedHosts(p, up)))
	unapproved, err := w.needsApproval(up)
	if err != nil {
		return false, err
	}
	if unapproved {
		since := waitingSince(up.Bake, model.BakeApproval)
		waits = append(waits, model.BakeWait{Cause: model.BakeApproval, Why: "an approval of its updates", Since: since})
	}
	same := slices.EqualFunc(waits, up.Bake.Waits(), func(a, b model.BakeWait) bool { // the text may differ each time
		return a.Member == b.Member && a.Cause == b.Cause && a.Unit == b.Unit
	})
	if same && len(waits) > 0 {
		waits[0].Why = up.Bake.Wait.Why
	}
	if len(waits) == 0 || waits[0].Cause == model.BakeApproval {
		w.task.Announce("")
	} else {
		w.task.Announce(waits[0].Why)
	}
	if len(waits) == 0 {
		w.waiting = time.Time{}
		c.Note = "the bake goes on"
	} else {
		w.waiting = cmp.Or(w.waiting, time.Now())
		c.Note = "the bake waits: " + waits[0].Why
		if waits[0].Cause == model.BakeApproval {
			c.Note = "the bake has passed, and the other hosts wait for an approval"
		}
		c.Bake.Wait, c.Bake.MoreWaits = &waits[0], waits[1:]
	}
	for _, h := range found {
		if len(h.crashes) > 0 && !slices.Contains(c.Bake.Crashes, h.crashes[0]) {
			c.Bake.Crashes = append(c.Bake.Crashes, h.crashes[0])
			c.Note = "the bake begins again: " + p.Members[h.Member].Name + " has ended without a shutdown"
			same = false
		}
	}
	if same {
		return len(waits) == 0, nil
	}
	return false, w.Propose(ctx, fsm.OpRunBake, c)
}

// bakeWaits returns the waits of the first hosts, beginning with the one that an operator can do the most about. A host that is
// only disturbed has none beside another's, which is the likely cause.
func bakeWaits(p ledger.Picture, up *model.Upgrade, found []firstHost) (all []model.BakeWait) {
	causes := []model.BakeCause{model.BakeFault, model.BakeLosses, model.BakeNetwork, model.BakeStopped, model.BakeSilent, model.BakeDisturbed,
		model.BakeAlertRepeated, model.BakeAlert}
	for _, cause := range causes {
		for _, h := range found {
			if h.Cause != cause || cause == model.BakeDisturbed && all != nil {
				continue
			}
			h.Why = p.Members[h.Member].Name + ": " + ledger.Brief(errors.New(h.Why))
			h.Since = waitingSince(up.Bake, cause)
			all = append(all, h.BakeWait)
		}
	}
	return all
}

// waitingSince ignores the host, because a fault may move between the instances of a service.
func waitingSince(b *model.Bake, cause model.BakeCause) string {
	for _, old := range b.Waits() {
		if spec.SameWait(old.Cause, cause) {
			return old.Since
		}
	}
	return ledger.Stamp()
}

func (a *Agent) failBake(ctx context.Context, p ledger.Picture, up *model.Upgrade, id, why string, q blameQuestion) rollout.Action {
	reason := "during the bake: " + ledger.Brief(errors.New(why))
	c := fsm.RunBake{ID: up.ID, Run: up.Runs, Member: id, Reason: reason,
		Note: fmt.Sprintf("%s: %s: %s", p.Members[id].Name, model.StepFailed, reason)}
	if patch.Updates(up) {
		blame, err := a.blameBake(ctx, p, up, id, q)
		if err != nil { // the clock stands for the fault, which calls a person after the deadline
			a.Log.Warn("could not find the suspects of a fault in a bake; retrying", "host", p.Members[id].Name, "error", err)
			return rollout.Action{}
		}
		c.Blame = blame
	}
	return rollout.Action{Op: fsm.OpRunBake, Body: c}
}
