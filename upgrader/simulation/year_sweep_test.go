//go:build !race || sweep

package simulation

import (
	"flag"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
)

var (
	yearSeeds = flag.Int("years", 4, "the number of seeds with a schedule that is left alone")
	firstYear = flag.Int("first-year", 1, "the first of those seeds")
	yearWeeks = flag.Int("weeks", 13, "the length of each of those years")
	yearTwice = flag.Bool("twice", false, "play each of those years twice, and compare the traces")
)

// shortIDs cuts the random end off the IDs in messages. Their beginning is the time, which no two runs share.
var shortIDs = cmpopts.AcyclicTransformer("short", func(line string) string { return randomEnd.ReplaceAllString(line, "") })

var randomEnd = regexp.MustCompile(`-[A-Z2-7]{26}`)

func TestYear_Sweep(t *testing.T) {
	if testing.Short() {
		t.Skip("takes long")
	}
	for seed := *firstYear; seed < *firstYear+*yearSeeds; seed++ {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			trace := inYear(t, seed, (*year).improvise)
			if *yearTwice {
				if diff := cmp.Diff(trace, inYear(t, seed, (*year).improvise), shortIDs); diff != "" {
					t.Errorf("the seed does not repeat:\n%s", diff)
				}
			}
		})
	}
}

// improvise plays random weeks. The last three are quiet.
func (y *year) improvise() {
	y.drawn = true
	y.drawLayout()
	disturbed := 0 // the last week with a disturbance
	rested := 0    // the last of the weeks after it in which the search has delayed good versions
	for y.failure == nil && y.week < *yearWeeks {
		for _, name := range yearPackages {
			if oneIn(y.rng, 4) && (name != kernel || oneIn(y.rng, 2)) {
				y.release(name, "")
			}
		}
		commands, tried, restedBefore := len(y.commands), y.judge.badInstalled, y.searchRests()
		wasIll := len(y.withDefect(regresses)) > 0
		if y.week < *yearWeeks-3 && oneIn(y.rng, 2) {
			y.disturbedWeek()
			disturbed = y.week
		} else {
			y.quietWeek()
		}
		if !slices.ContainsFunc(y.staging(), y.holdsOthersUp) { // nobody is called for such a hold
			y.releaseHolds()
		}
		if wasIll && len(y.commands) == commands {
			y.announceIllness()
		}
		if len(y.commands) > commands || y.week <= y.heldUntil { // a bad version may take a week to show
			disturbed = y.week
		}
		mayRest := y.week-disturbed <= max(1, y.badInArchive()/2) // the turns of one window find two bad versions at most
		// The suspects of one schedule's failure may be cleared only after another schedule's patch.
		searched := y.judge.badInstalled > tried || restedBefore
		crossed := searched && len(y.judge.schedules) > 1
		if crossed || y.week == max(disturbed, rested)+1 && mayRest && y.searchRests() {
			rested = y.week
		}
		if y.week >= max(disturbed, rested)+2 {
			y.checkDelivered()
		}
	}
}

// badInArchive counts the packages whose latest version is bad.
func (y *year) badInArchive() (n int) {
	for _, name := range yearPackages {
		if y.archive[name][y.offered(name)].defect != "" {
			n++
		}
	}
	return n
}

func (y *year) searchRests() bool {
	for name := range y.judge.schedules {
		if progress, err := y.records.View().ScheduleProgress(name); err == nil && progress.Opening.Failures >= fsm.SearchLimit {
			return true
		}
	}
	return false
}

// disturbedWeek has any of a bad version, an event in the window, and an event in the bake.
func (y *year) disturbedWeek() {
	for oneIn(y.rng, 2) {
		y.drawBadRelease()
	}
	switch y.rng.IntN(16) {
	case 0:
		y.drawBlackout()
	case 1:
		y.approveLate(1)
	}
	y.drawWindow()
	y.midweek(y.drawBakeEvent())
}

// drawBadRelease gives a defect only to the platforms on which staging can find it.
func (y *year) drawBadRelease() {
	name, d := pick(y.rng, yearPackages...), pick(y.rng, breaksDB, breaksDB, failsScript, regresses, losesRoute, cutsLink)
	switch name {
	case kernel:
		d = losesHost
	case agentPackage, agentPlugin:
		name, d = agentPackage, killsAgent
	}
	onlyOn := pick(y.rng, "", "", "", y.members[3].platform)
	for _, m := range y.untriedFor(name) {
		if m.platform == bookworm {
			return
		}
		onlyOn = bookworm
	}
	y.release(name, d)
	y.archive[name][y.offered(name)].onlyOn = onlyOn
}

func (y *year) drawWindow() {
	m, other, name := pick(y.rng, y.members...), pick(y.rng, y.members[1:3]...), pick(y.rng, "db", "libssl", dependency, "tool3")
	switch y.rng.IntN(12) {
	case 0:
		y.offFor(y.members[3+y.rng.IntN(2)], y.window) // an observer, since a voter may be lost too
		return
	case 1:
		m.noRefresh = true
		defer func() { m.noRefresh = false }()
	case 2:
		m.notEnabled = true
		defer func() { m.notEnabled = false }()
	case 3:
		m.killedAt = y.nextOpening().Add(time.Duration(y.rng.IntN(160)) * tick)
	case 4:
		y.exclude(other.id)
		defer y.exclude()
	case 5:
		y.setHold(other, name, true)
		defer y.setHold(other, name, false)
	case 6: // only a call ends this hold, if another host waits for it
		y.release(name, "")
		y.setHold(pick(y.rng, y.staging()...), name, true)
		y.heldUntil = max(y.week, y.darkUntil, y.approvesIn-1) + 2
	case 7:
		y.drawIncident(y.window)
		return
	case 8:
		y.windowWithWaiver()
		return
	}
	y.window()
}

func (y *year) drawBakeEvent() func() {
	first, name := pick(y.rng, y.staging()...), pick(y.rng, "db", "libssl", dependent, "tool3")
	calm := func() { y.settle(func(*model.Upgrade) bool { return true }) }
	return pick(y.rng,
		func() {},
		func() { y.stopByHand(first, 30*time.Second) },
		func() { y.offFor(first, func() { y.waitFor(90 * time.Second) }) },
		func() { y.crash(first) },
		func() { y.reimage(y.members[3+y.rng.IntN(2)]) },
		func() { y.updateUnattended(pick(y.rng, y.production()...), "tool3") },
		func() {
			y.release(name, "")
			y.updateUnattended(first, name)
		},
		func() {
			y.downgrade(first, name)
			if len(y.judge.schedules) > 1 { // a turn asks only its own first hosts, and the others take seconds to report
				y.pass(2 * reportTime)
			}
		},
		func() { y.withdraw(pick(y.rng, yearPackages...)) },
		func() { y.withholdSource(pick(y.rng, kernel, "libssl")) },
		y.moveWindow,
		func() { y.changeSchedule(func(*model.PatchSchedule) {}) },
		y.stopRuns,
		y.drawBlackout,
		y.fireTwice,
		func() { y.drawIncident(func() { y.waitFor(pick(y.rng, 20*time.Second, 90*time.Second)) }) },
		func() { y.approveEarly(oneIn(y.rng, 2)) },
		func() {
			if y.spare != nil {
				y.unheard(calm)
				y.restore()
			}
		},
		func() {
			y.unheard(calm)
			if slices.ContainsFunc(y.staging(), y.illSinceRestore) {
				return
			}
			y.urgentFix("libssl")
			if len(y.withDefect(regresses)) == 0 && y.repair() { // the fix has accepted the dead agent, which ends the call for it
				y.acted = time.Now()
			}
		})
}

// illSinceRestore reports whether db has yet to name its cluster on a host. It then counts in every cluster, and holds all patches up.
func (y *year) illSinceRestore(m *member) bool {
	db := y.Members[m.id].Instance("db")
	return m.broken && y.spare == nil && db != nil && db.Cluster == ""
}

// cancelMissedDefects removes the late defects of versions that production has got by the rule. They would begin after the bake.
func (y *year) cancelMissedDefects() {
	for _, m := range y.production() {
		for name, n := range m.versions {
			if r := y.archive[name][n]; r.defectOn(m).late() && !r.shows {
				r.defect = ""
			}
		}
	}
}

// checkDelivered requires that every host has the versions that were in the archive before the last two windows, unless a bad one
// has replaced them or holds them back, or a bake's evidence has pointed to them. No call may be open.
func (y *year) checkDelivered() {
	for _, name := range slices.Sorted(maps.Keys(y.archive)) {
		due := y.due(name)
		blocked := y.hasBadSince(name, due) || name == dependent && y.hasBadSince(dependency, y.due(dependency))
		for _, m := range y.members {
			if !blocked && !m.absent[name] && m.versions[name] < due {
				withheld, _ := y.records.View().Withheld()
				y.fail("%s lacks %s %d from week %d; withheld: %v", m.id, name, due, y.archive[name][due].week, withheld)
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
	return slices.ContainsFunc(y.archive[name][n:], func(r *simulationRelease) bool {
		return r.defect != "" || r.framed || r.withdrawn || y.judge.banned[r] != ""
	})
}
