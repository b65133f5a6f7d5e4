//go:build !race || sweep

package simulation

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/theseusd/theseus/internal/text/timetext"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/patch"
	"github.com/theseusd/theseus/model/spec"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/agent/rig"
	"github.com/theseusd/theseus/upgrader/rollout"
)

// year is an estate on a weekly schedule, whose operator acts only when called. n1 and n4 are staging.
//
// The daemons run only in each window and once in between, for as long as there is work. The bake is short, and its clock stands
// while they do not run, so production follows a week after staging.
type year struct {
	*estate
	t            *testing.T
	spare        *fsm.Rehearsal    // empty records for one restore, or nil
	scrapped     *member           // a host that is gone for good, or nil
	drawn        bool              // its events are random
	heldUntil    int               // the last week in which a hold, a blackout or a late approval may delay good versions
	darkUntil    int               // the last week with a blackout
	approvesIn   int               // the week before which the operator approves nothing
	darkWeeks    map[*member][]int // those in which a blackout has covered a host's windows
	week         int
	formerWindow string    // see changeSchedule
	away         bool      // the operator answers no call
	woke         time.Time // when a daemon last started after days
	heard        time.Time // when the operator last looked for calls
	acted        time.Time // when the operator last ran the command of a call
	approved     time.Time // when the operator last gave an approval
	commands     []string  // the operator's, without approvals
	open         []model.OperatorCall
	answered     map[string]bool // the keys of open calls
	crashes      map[string]int  // during a bake, by the IDs of run and host
	// unexplained is set once a failure has had several suspects that no search can part.
	unexplained bool
}

var yearPackages = []string{"db", "libdb", "libssl", kernel, dependent, dependency, "tool3", "tool4", "tool5", "tool6",
	agentPackage, agentPlugin}

// inYear plays a story, and returns its trace.
func inYear(t *testing.T, seed int, story func(*year)) (trace []string) {
	rig.Rehearse(t, func(spare *fsm.Rehearsal) { trace = playYear(t, seed, spare, story) })
	return trace
}

func playYear(t *testing.T, seed int, spare *fsm.Rehearsal, story func(*year)) (trace []string) {
	l := layout{[]int{0, 1, 1, 0, 1}, 1}
	w := newEstate(t, seed, l)
	w.archive = map[string][]*simulationRelease{}
	w.judge = newJudge(w)
	for _, m := range w.members {
		m.packageState = newPackageState(bookworm)
	}
	err := w.playEstate(t, l, func(e *estate) {
		y := &year{estate: e, t: t, spare: spare, answered: map[string]bool{}, crashes: map[string]int{}, darkWeeks: map[*member][]int{}}
		for _, name := range yearPackages {
			y.release(name, "")
		}
		y.setSchedule(weeklySchedule())
		story(y)
		trace = y.trace
	})
	if err != nil {
		t.Error(err)
	}
	return trace
}

func (y *year) release(name string, d defect) {
	y.note("release", name, fmt.Sprint(len(y.archive[name])), string(d))
	r := &simulationRelease{week: y.week, defect: d}
	for _, binary := range withSiblings(name) {
		y.archive[binary] = append(y.archive[binary], r)
	}
}

// skipTo stops the daemons until a time.
func (y *year) skipTo(then time.Time) {
	for _, m := range y.members {
		y.stop(m, time.Until(then))
	}
	y.unlocked(func() { time.Sleep(time.Until(then)) })
	y.clock.forget()
	for _, m := range y.members {
		y.refresh(m)
	}
	y.woke = then
	y.heard = then
	y.pass(2 * time.Second)
}

// window plays the openings of the next week.
func (y *year) window() {
	y.week++
	y.note("week", fmt.Sprint(y.week))
	for _, at := range y.openings() {
		y.opening(at)
	}
	y.formerWindow = ""
	for _, m := range y.members {
		if y.judge.inBlackout(m) {
			y.darkWeeks[m] = append(y.darkWeeks[m], y.week)
		}
	}
}

// opening plays until a new patch bakes, or nothing is left to do.
func (y *year) opening(at time.Time) {
	y.skipTo(at.Add(-2 * time.Second))
	y.settle(restsInWindow)
	for y.failure == nil && y.justRefused() {
		y.waitFor(time.Second)
		if !y.justRefused() {
			y.settle(restsInWindow)
		}
	}
}

func restsInWindow(up *model.Upgrade) bool {
	return up.Bake.Passed < yearBake || up.Bake.Wait != nil || !rollout.InWindow(up.Options, time.Now())
}

// justRefused reports whether the schedule has yet to repeat a refused start, or to call for it.
func (y *year) justRefused() bool {
	all, err := y.records.View().PatchSchedules()
	return err == nil && slices.ContainsFunc(all, func(s model.PatchScheduleStatus) bool {
		return s.Last != nil && s.Last.Refusal != "" && time.Since(timetext.Stored(s.Last.At)) < 130*time.Second
	})
}

// midweek lets the regressions show, plays an event in the bake, and waits for the bake's end.
func (y *year) midweek(event func()) {
	y.skipTo(time.Now().Add(72 * time.Hour))
	y.note("midweek")
	if y.drawn {
		y.cancelMissedDefects()
	}
	for _, m := range y.members {
		for name, n := range m.versions {
			y.archive[name][n].shows = true
		}
		y.showDefects(m)
	}
	event()
	y.settle(func(up *model.Upgrade) bool {
		return up.Bake.Passed >= spec.BakeTime(up.Options) && up.Bake.Wait == nil
	})
}

func (y *year) quietWeek() {
	y.window()
	y.midweek(func() {})
}

func (y *year) staging() []*member    { return []*member{y.members[0], y.members[3]} }
func (y *year) production() []*member { return []*member{y.members[1], y.members[2], y.members[4]} }

// settle waits until all runs have ended or bake as rested says, and no host is ill.
func (y *year) settle(rested func(*model.Upgrade) bool) {
	busy := func(up *model.Upgrade) bool {
		if y.away && slices.ContainsFunc(y.open, func(call model.OperatorCall) bool { return call.Run == up.ID }) {
			return false
		}
		if y.restsOnPurpose(up) {
			return false
		}
		if spec.Baking(up) && up.Bake != nil {
			return !rested(up)
		}
		return up.Status() == "working" || up.Phase == model.PhaseFailed && !patch.Kind.Harmless(up)
	}
	moved := time.Now()
	y.until("the end of the week's work", func() bool {
		commands := len(y.commands)
		if time.Since(moved) > 4*time.Second {
			y.answerCalls()
		}
		y.listen()
		called := len(y.commands) > commands || y.approved.After(moved) || slices.ContainsFunc(y.open, y.mayBeStale)
		if slices.ContainsFunc(y.Runs, busy) || y.leader == nil || called {
			moved = time.Now()
		}
		return time.Since(moved) > 4*time.Second
	})
}

// waitFor lets time pass, in which the operator answers calls.
func (y *year) waitFor(d time.Duration) {
	for end := time.Now().Add(d); y.failure == nil && time.Now().Before(end); y.wait() {
		y.listen()
	}
}
