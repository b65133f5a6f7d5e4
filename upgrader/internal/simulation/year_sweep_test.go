//go:build !race || sweep

package simulation

import (
	"flag"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
)

var (
	yearSeeds = flag.Int("years", 1, "the number of seeds with a schedule that is left alone")
	firstYear = flag.Int("first-year", 1, "the first of those seeds")
	yearWeeks = flag.Int("weeks", 13, "the length of each of those years")
)

func TestYear_Sweep(t *testing.T) {
	if testing.Short() {
		t.Skip("takes long")
	}
	for seed := *firstYear; seed < *firstYear+*yearSeeds; seed++ {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			t.Parallel()
			inYear(t, seed, (*year).improvise)
		})
	}
}

// improvise plays random weeks. The last three are quiet.
func (y *year) improvise() {
	disturbed := 0 // the last week with a disturbance
	rested := 0    // the last of the weeks after it in which the search has used all of its failed turns
	for y.failure == nil && y.week < *yearWeeks {
		for _, name := range yearPackages {
			if oneIn(y.rng, 4) && (name != kernel || oneIn(y.rng, 2)) {
				y.release(name, "")
			}
		}
		commands := len(y.commands)
		if y.week < *yearWeeks-3 && oneIn(y.rng, 2) {
			y.disturbedWeek()
			disturbed = y.week
		} else {
			y.quietWeek()
		}
		if len(y.commands) > commands { // a bad version may take a week to show
			disturbed = y.week
		}
		mayRest := y.week-disturbed <= max(1, y.badInArchive()/2) // the turns of one window find two bad versions at most
		if y.week == max(disturbed, rested)+1 && mayRest && y.searchRests() {
			rested = y.week
		}
		if y.week >= max(disturbed, rested)+2 {
			y.checkDelivered()
		}
	}
}

// badInArchive counts the packages whose latest version is bad.
func (y *year) badInArchive() (n int) {
	for _, all := range y.archive {
		if all[len(all)-1].defect != "" {
			n++
		}
	}
	return n
}

func (y *year) searchRests() bool {
	progress, err := y.records.View().ScheduleProgress("")
	return err == nil && progress.Opening.Failures >= fsm.SearchLimit
}

// disturbedWeek has any of a bad version, an event in the window, and an event in the bake.
func (y *year) disturbedWeek() {
	for oneIn(y.rng, 2) {
		name, d := pick(y.rng, yearPackages...), pick(y.rng, breaksDB, breaksDB, failsScript, regresses, losesRoute, cutsLink)
		if name == kernel {
			d = losesHost
		}
		y.release(name, d)
	}
	m := pick(y.rng, y.members...)
	switch y.rng.IntN(6) {
	case 0:
		y.offFor(y.members[3+y.rng.IntN(2)], y.window) // an observer, since a voter may be lost too
	case 1:
		m.noRefresh = true
		y.window()
		m.noRefresh = false
	case 2:
		m.notEnabled = true
		y.window()
		m.notEnabled = false
	case 3:
		m.killedAt = nextOpening().Add(time.Duration(y.rng.IntN(160)) * tick)
		y.window()
	default:
		y.window()
	}
	first := pick(y.rng, y.staging()...)
	y.midweek(pick(y.rng,
		func() {},
		func() { y.stopByHand(first, 30*time.Second) },
		func() { y.offFor(first, func() { y.waitFor(90 * time.Second) }) },
		func() { y.crash(first) },
		func() { y.reimage(y.members[3+y.rng.IntN(2)]) },
		func() { y.updateUnattended(pick(y.rng, y.production()...), "tool3") },
		func() {
			y.settle(func(*model.Upgrade) bool { return true })
			if y.spare != nil && len(y.withDefect(regresses))+len(y.withDefect(losesRoute)) == 0 { // the restore would lose their baselines
				y.restore()
			}
		},
		func() {
			y.settle(func(up *model.Upgrade) bool { return up.Bake.Wait == nil })
			if len(y.withDefect(regresses)) == 0 { // an ill host refuses a patch by hand
				y.urgentFix("libssl")
			}
		}))
}

// checkDelivered requires that every host has the versions that were in the archive before the last two windows, unless a bad one
// has replaced them or holds them back, or a bake's evidence has pointed to them. No call may be open.
func (y *year) checkDelivered() {
	for name, all := range y.archive {
		due := y.due(name)
		blocked := y.hasBadSince(name, due) || name == dependent && y.hasBadSince(dependency, y.due(dependency))
		for _, m := range y.members {
			if !blocked && m.versions[name] < due {
				withheld, _ := y.records.View().Withheld()
				y.fail("%s lacks %s %d from week %d; withheld: %v", m.id, name, due, all[due].week, withheld)
			}
		}
	}
	if len(y.open) > 0 {
		y.fail("calls are still open: %v", y.open)
	}
}

func (y *year) due(name string) (n int) {
	for i, r := range y.archive[name] {
		if r.week <= y.week-2 {
			n = i
		}
	}
	return n
}

func (y *year) hasBadSince(name string, n int) bool {
	return slices.ContainsFunc(y.archive[name][n:], func(r *release) bool { return r.defect != "" || r.framed })
}
