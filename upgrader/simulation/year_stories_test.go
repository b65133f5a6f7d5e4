//go:build !race || sweep

package simulation

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/spec"
	"github.com/theseusd/theseus/model/target"
	"github.com/theseusd/theseus/store/fsm"
)

// want requires versions such as "db=1 libdb=0" on some hosts.
func (y *year) want(hosts []*member, versions string) {
	for _, m := range hosts {
		for field := range strings.FieldsSeq(versions) {
			if name, version, _ := strings.Cut(field, "="); m.versions[name] != number(version) {
				y.fail("after window %d, %s has %s=%d, want %s", y.week, m.id, name, m.versions[name], field)
			}
		}
	}
}

func (y *year) wantWithheld(versions string) {
	all, err := y.records.View().Withheld()
	if got := strings.Trim(fmt.Sprint(all), "[]"); err != nil || got != versions {
		y.fail("withheld: %q (%v), want %q", got, err, versions)
	}
}

func (y *year) planUndo(id string) (plan model.HostPlan) {
	y.ask("dry run", func(p *process) (err error) {
		plan, err = checkedHosts(p).Plan(p.ctx, model.HostRun{Patch: true, Undo: true, UndoOf: id, Reboot: model.RebootIfNeeded}, body(""))
		return err
	})
	if len(plan.Hosts) == 0 {
		y.fail("the plan has no host: %v, %v", plan.Findings, y.refusal)
	}
	return plan
}

// wantUndoAdvice requires that the plan for the undo of a run passes, and has some texts in its findings.
func (y *year) wantUndoAdvice(id string, texts ...string) {
	plan := y.planUndo(id)
	for _, text := range texts {
		if !plan.OK || !strings.Contains(fmt.Sprint(plan.Findings), text) {
			y.fail("the plan has the findings %v (%v), want the advice %q", plan.Findings, y.refusal, text)
		}
	}
}

// bake returns the bake of the open patch.
func (y *year) bake() model.Bake {
	i := slices.IndexFunc(y.Runs, spec.Baking)
	if i < 0 || y.Runs[i].Bake == nil {
		y.fail("no run bakes: %v", y.describeRuns())
		return model.Bake{}
	}
	return *y.Runs[i].Bake
}

func (y *year) status() (status model.Patching) {
	y.ask("status", func(p *process) (err error) {
		status, err = checkedHosts(p).Patching(time.Now())
		return err
	})
	return status
}

// manyWithoutLink releases 88 updates. The bad one sorts early, so each half that is tried fails, and the search takes two windows.
func (y *year) manyWithoutLink(bad string) {
	y.release(bad, "")
	y.release(bad, breaksDB)
	for i := range 2 * 87 {
		y.release(fmt.Sprint("x", i/2), "")
	}
}

// interruptedSearch leaves dependent and a bad update among the suspects of a window. The bad one then gets a successor, and
// dependent needs an update that is no suspect.
func (y *year) interruptedSearch() {
	y.release(dependent, "")
	y.manyWithoutLink("tool0")
	y.quietWeek()
	y.release("tool0", "")
	y.release(dependency, "")
}

// badAmongGood has one bad update, whose fix comes later. tool3 reaches production without delay.
func badAmongGood(name string, d defect) func(*year) {
	return func(y *year) {
		y.release(name, d)
		y.quietWeek()
		y.wantWithheld(name + "=1")
		y.release(name, "")
		y.quietWeek()
		y.want(y.production(), "tool3=1 libssl=1 "+name+"=0")
		y.window()
		y.want(y.members, name+"=2")
	}
}

// inBake has an event that blames nothing. The clock stands meanwhile.
func inBake(event func(*year)) func(*year) {
	return func(y *year) {
		y.window()
		y.midweek(func() {
			event(y)
			if passed := y.bake().Passed; passed >= yearBake {
				y.fail("the clock of the bake has run to %s", passed)
			}
		})
		y.window()
		y.want(y.members, "tool3=1 libssl=1")
		y.wantWithheld("")
	}
}

// reportTime is enough for a host to record its packages.
const reportTime = 12 * time.Second

// missing has a production host that takes no part in two windows. It then catches up without the newest, unbaked update.
func missing(set func(m *member, on bool)) func(*year) {
	return func(y *year) {
		m := y.members[4]
		set(m, true)
		y.quietWeek()
		y.quietWeek()
		y.want(y.members[:4], "tool3=1")
		set(m, false)
		y.pass(reportTime)
		y.release("tool4", "")
		y.window()
		y.want([]*member{m}, "tool3=1 libssl=1 tool4=0")
	}
}

// yearStory begins with good updates of tool3 and libssl in the archive.
type yearStory struct {
	commands string // all that the operator runs
	play     func(*year)
}

var yearStories = map[string]yearStory{
	"bad service":     {"", badAmongGood("db", breaksDB)},
	"bad library":     {"", badAmongGood("libdb", breaksDB)},
	"bad script":      {"", badAmongGood("tool4", failsScript)},
	"cut off":         {"", badAmongGood("tool4", cutsLink)},
	"stopped by hand": {"", inBake(func(y *year) { y.stopByHand(y.members[3], 30*time.Second) })},
	"staging off":     {"", inBake(func(y *year) { y.offFor(y.members[3], func() { y.waitFor(90 * time.Second) }) })},
	"staging crashes": {"", inBake(func(y *year) {
		y.waitFor(yearBake)
		y.crash(y.members[3])
	})},
	"cannot refresh": {"", missing(func(m *member, on bool) { m.noRefresh = on })},
	"not enabled":    {"", missing(func(m *member, on bool) { m.notEnabled = on })},
	"one of ninety without a link": {"", func(y *year) {
		y.manyWithoutLink("a")
		y.quietWeek()
		if n := strings.Count(strings.Join(y.trace, "\n"), "installs a 1"); n != 4 {
			y.fail("%d failed turns in one window, want 4", n)
		}
		y.quietWeek()
		y.window()
		y.wantWithheld("a=1")
		y.want(y.members, "a=0 x0=1 x1=1 x86=1 tool3=1 libssl=1")
	}},
	"bad script beside a bad library": {"", func(y *year) {
		y.release("tool4", failsScript)
		y.release("libdb", breaksDB)
		y.quietWeek()
		y.wantWithheld("libdb=1 tool4=1")
		if n := strings.Count(strings.Join(y.trace, "\n"), "installs tool4 1"); n != 1 {
			y.fail("the script has failed %d times", n)
		}
	}},
	"only bad scripts": {"", func(y *year) {
		y.release("tool3", failsScript)
		y.release("libssl", failsScript)
		y.quietWeek()
		y.wantWithheld("libssl=2 tool3=2")
	}},
	"regression after a turn that only reboots": {"undo", func(y *year) {
		y.members[0].notEnabled = true
		y.release("db", regresses)
		y.release(kernel, "")
		y.release("tool4", failsScript)
		y.quietWeek()
		y.want(y.members, "db=0")
	}},
	"restore in a bake": {"", func(y *year) {
		y.release("db", breaksDB)
		y.window()
		y.midweek(y.restore)
		y.wantWithheld("db=1")
		y.quietWeek()
		y.window()
		y.want(y.members, "db=0 tool3=1 libssl=1")
	}},
	"bad dependency": {"", func(y *year) {
		y.release(dependent, "")
		badAmongGood(dependency, breaksDB)(y)
		y.want(y.members, dependent+"=1")
	}},
	"regression": {"undo", func(y *year) {
		y.release("db", regresses)
		y.quietWeek()
		y.want(y.members, "db=0")
		y.wantWithheld("db=1")
		y.release("db", "")
		y.quietWeek()
		y.window()
		y.want(y.members, "db=2 tool3=1 libssl=1")
	}},
	"plan of an undo with an ill host": {"", func(y *year) {
		y.release("db", "")
		y.quietWeek()
		id := y.Default().ID
		y.window()
		y.members[1].broken = true
		y.members[1].instances[0].flaw = unhealthy
		y.pass(10 * time.Second)
		for _, h := range y.planUndo(id).Hosts {
			if h.Round == 0 {
				y.fail("the order of the plan lacks %s", h.Name)
			}
		}
	}},
	"regression that only a person sees": {"undo", func(y *year) {
		y.window()
		y.midweek(func() {
			y.must(fsm.OpWithhold, model.Withheld{PackageVersion: model.PackageVersion{Package: "tool3"}})
			y.undo(y.Default().ID)
		})
		y.want(y.members, "tool3=0 libssl=0")
		y.wantWithheld("tool3")
	}},
	"regression while a host waits in its turn": {"undo", func(y *year) {
		y.release("db", regresses)
		y.skipTo(time.Now().Add(time.Hour))
		y.drainTime = 10 * time.Second
		id := y.startRun(patchAll, "on env=production")
		drained := func(m *member) bool { return m.instances[0].drained }
		y.until("the second turn", func() bool {
			return slices.ContainsFunc(y.members, func(m *member) bool { return m.versions["db"] == 1 }) &&
				slices.ContainsFunc(y.members, func(m *member) bool { return m.versions["db"] == 0 && drained(m) })
		})
		y.archive["db"][1].shows = true
		for _, m := range y.members {
			y.showDefects(m)
		}
		y.pass(25 * time.Second)
		if y.ByID(id).Turn == nil {
			y.fail("no host waits in its turn")
		}
		y.undo(id)
		y.want(y.members, "db=0")
		y.wantWithheld("db=1")
		y.until("all instances to serve", func() bool {
			return !slices.ContainsFunc(y.members, func(m *member) bool { return drained(m) || m.instances[0].prepared })
		})
	}},
	"undo after the bake, with a host off": {"undo", func(y *year) {
		y.members[4].notEnabled = true
		y.quietWeek()
		id := y.Default().ID
		y.window()
		y.members[4].notEnabled = false
		y.midweek(func() {
			y.must(fsm.OpWithhold, model.Withheld{PackageVersion: model.PackageVersion{Package: "tool3"}})
			y.offFor(y.members[3], func() {
				y.operate("undo", model.HostRun{Patch: true, Undo: true, UndoOf: id, Reboot: model.RebootIfNeeded}, "on n2,n3")
			})
		})
		y.window()
		y.want(y.members[1:3], "tool3=0 libssl=1") // staging has not gone back, so libssl is still proven
	}},
	"undo of a host that is off": {"undo", func(y *year) {
		y.quietWeek()
		id := y.Default().ID
		y.window()
		y.midweek(func() {
			y.must(fsm.OpWithhold, model.Withheld{PackageVersion: model.PackageVersion{Package: "tool3"}})
			order := model.HostRun{Patch: true, Undo: true, UndoOf: id, Reboot: model.RebootIfNeeded}
			y.offFor(y.members[3], func() {
				y.wantUndoAdvice(id, "goes on with the other hosts")
				undo := y.startRun(order, "")
				y.until("the end of the undo", func() bool { return y.ByID(undo).Phase == model.PhaseFailed })
				if final := y.ByID(undo).Final; !strings.Contains(final, "n4 does not answer") {
					y.fail("the undo has ended with %q", final)
				}
			})
			y.want(y.production(), "tool3=0")
			y.pass(5 * time.Second)
			y.undo(id)
		})
		y.want(y.members, "tool3=0")
	}},
	"first host gone for good": {"remove", func(y *year) {
		y.window()
		y.midweek(func() {
			y.scrapped = y.members[3]
			y.powerOff(y.scrapped, offTime)
		})
		y.window()
		y.want(y.production(), "tool3=1")
	}},
	"security update that stays bad": {"allow allow", func(y *year) { // a call after every two cycles
		y.release(securityTool, failsScript)
		for range 6 {
			y.quietWeek()
		}
		y.release(securityTool, "")
		y.quietWeek()
		y.quietWeek()
		y.want(y.members, securityTool+"=2")
	}},
	"a security update every week": {"", func(y *year) {
		for range 5 {
			y.release(securityTool, "")
			y.quietWeek()
		}
		y.want(y.production(), securityTool+"=4")
	}},
	"plan of an undo after a catch-up": {"", func(y *year) {
		y.members[4].notEnabled = true
		y.quietWeek()
		id := y.Default().ID
		y.quietWeek()
		y.members[4].notEnabled = false
		y.window()
		y.must(fsm.OpWithhold, model.Withheld{PackageVersion: model.PackageVersion{Package: "tool3", Version: "0"}})
		y.wantUndoAdvice(id, "some of these updates on n5", "a withheld version of tool3")
	}},
	"status in a turn": {"", func(y *year) {
		y.quietWeek()
		y.quietWeek()
		y.pass(10 * time.Second)
		y.release("tool4", "")
		id := y.startRun(patchAll, "on env=staging")
		y.until("a turn", func() bool { return y.ByID(id).Turn != nil })
		if status := y.status(); !slices.Equal(status.Behind, []string{"n1", "n4"}) {
			y.fail("the status is %q", status.Summary)
		}
	}},
	"regression after the patch has ended": {"undo", func(y *year) {
		y.release("db", "")
		y.quietWeek()
		id := y.Default().ID
		y.window()
		y.startRun(model.HostRun{Patch: true, Undo: true, UndoOf: y.Default().ID, Reboot: model.RebootIfNeeded}, "")
		if !strings.Contains(fmt.Sprint(y.refusal), "theseus run undo "+target.Short(id)) {
			y.fail("the undo of an empty patch gives %v", y.refusal)
		}
		y.archive["db"][1].defect = regresses
		y.midweek(func() {
			ill := model.Trouble{ID: "t", Type: model.NoticeServiceUnhealthy, Service: "db", Since: model.Stamp(time.Now()),
				Hosts: []model.TroubledHost{{ID: "n3", Name: "n3"}}}
			y.must(fsm.OpTroublesPut, fsm.TroublesPut{Open: []model.Trouble{ill}}) // it outlasts the cure
			y.waitFor(40 * time.Second)
		})
		y.wantWithheld("db=1")
		y.release("db", "")
		y.quietWeek()
		y.window()
		y.want(y.members, "db=2 tool3=1")
	}},
	"production off": {"", func(y *year) {
		y.quietWeek()
		y.offFor(y.members[4], y.window)
		y.release("tool4", "")
		y.window()
		y.want(y.production(), "tool3=1 libssl=1 tool4=0")
	}},
	"urgent fix": {"patch", func(y *year) {
		y.window()
		y.midweek(func() { y.urgentFix("libdb") })
		y.want(y.production(), "libdb=1 tool3=0")
		y.window()
		y.want(y.members, "tool3=1")
	}},
	"re-imaged": {"", func(y *year) {
		y.window()
		y.midweek(func() { y.reimage(y.members[4]) })
		y.window()
		y.want(y.members, "tool3=1 libssl=1")
	}},
	"lost route": {"resume", func(y *year) {
		y.release("tool4", losesRoute)
		y.quietWeek()
		y.window()
		y.want(y.members, "tool4=1")
	}},
	"lost route without first hosts": {"resume", func(y *year) {
		options := &model.PatchOptions{On: "env=staging", Deadline: "60s", Probation: "1s"}
		y.setSchedule(model.PatchSchedule{Window: yearWindow, Options: options})
		y.release("tool4", losesRoute)
		y.window()
		y.want(y.staging(), "tool4=1")
	}},
	"urgent fix beside a lost route": {"patch", func(y *year) {
		y.release("tool4", losesRoute)
		y.window()
		y.steer("stop", y.Default().ID)
		y.urgentFix("libdb")
		y.want(y.production(), "libdb=1 tool4=0")
	}},
	"second patch beside a lost route": {"", func(y *year) {
		y.release("tool4", losesRoute)
		y.window()
		y.startRun(patchAll, "on n1,n4,n5 first env=staging bake 5s")
		y.pass(30 * time.Second)
		y.want(y.production(), "tool4=0")
	}},
	"route lost in a search": {"resume resume", func(y *year) {
		y.members[0].notEnabled = true // so that no other first host shows the loss
		y.release("tool4", losesRoute)
		y.release("tool6", breaksDB)
		y.quietWeek()
		y.members[0].notEnabled = false
		y.window()
		y.want(y.production(), "tool4=0") // n1 has yet to run it
		y.midweek(func() {})
		y.window()
		y.want(y.production(), "tool4=1 tool6=0")
	}},
	"host lost with the kernel of an earlier run": {"give-up allow", func(y *year) {
		y.members[0].notEnabled = true
		y.release(kernel, losesHost)
		y.release("tool4", failsScript)
		y.quietWeek()
		y.members[0].notEnabled = false
		y.quietWeek()
		y.window()
		y.want(y.production(), "kernel=0 tool3=1")
	}},
	"regression on a host that was lost": {"give-up allow undo", func(y *year) {
		y.release(kernel, losesHost)
		y.release("db", regresses)
		y.quietWeek()
		y.quietWeek()
		y.want(y.members, "db=0")
	}},
	"regression while a peer is off": {"undo", func(y *year) {
		y.members[0].notEnabled = true
		y.release("db", regresses)
		y.window()
		y.midweek(func() { y.offFor(y.members[0], func() { y.waitFor(40 * time.Second) }) })
		y.want(y.members, "db=0")
	}},
	"searching host is re-imaged": {"", func(y *year) {
		y.members[0].notEnabled = true
		y.manyWithoutLink("a")
		y.window()
		y.members[0].notEnabled = false
		y.midweek(func() { y.reimage(y.members[3]) })
		y.quietWeek()
		y.window()
		y.wantWithheld("a=1")
		y.want(y.members, "a=0 x0=1 x1=1")
	}},
	"suspect needs a later update": {"", func(y *year) {
		y.interruptedSearch()
		y.quietWeek()
		y.window()
		y.want(y.members, "tool0=2 "+dependent+"=1")
	}},
	"suspect needs an update that is withheld for a week": {"", func(y *year) {
		y.interruptedSearch()
		held := model.PackageVersion{Package: dependency}
		y.must(fsm.OpWithhold, model.Withheld{PackageVersion: held})
		y.quietWeek()
		y.must(fsm.OpAllow, fsm.Allow{PackageVersion: held})
		y.quietWeek()
		y.window()
		y.want(y.members, "tool0=2 "+dependent+"=1")
		runs := len(y.runIDs)
		y.window()
		if len(y.runIDs) > runs+1 {
			y.fail("the search for a superseded suspect goes on")
		}
	}},
	"regression without a link": {"undo", func(y *year) {
		y.release("tool4", regresses)
		y.quietWeek()
		y.wantWithheld("libssl=1")
		y.quietWeek()
		y.wantWithheld("tool4=1")
		y.window()
		y.want(y.members, "libssl=1 tool3=1 tool4=0")
	}},
	"regression after an urgent fix that a host lacks": {"patch undo", func(y *year) {
		y.window()
		y.midweek(func() { y.urgentFix("libdb") })
		y.release("tool4", "")
		y.window()
		y.midweek(func() { y.reimage(y.members[4]) })
		y.release("tool6", regresses)
		y.quietWeek()
		y.wantWithheld("tool6=1")
	}},
	"two crashes in a bake": {"undo allow", func(y *year) {
		y.window()
		y.midweek(func() {
			y.crash(y.members[3])
			y.crash(y.members[3])
		})
		y.quietWeek()
		y.window()
		y.want(y.members, "tool3=1 libssl=1")
	}},
	"first host off for two windows": {"dry run", func(y *year) {
		y.offFor(y.members[3], func() {
			y.quietWeek()
			y.window()
		})
		y.midweek(func() { y.waitFor(30 * time.Second) }) // the call ends before the next window
	}},
	"daemon killed in the window after a missed one": {"", func(y *year) {
		y.offFor(y.members[3], y.quietWeek)
		y.members[3].killedAt = y.nextOpening().Add(-time.Second / 2)
		y.window()
		y.want(y.staging(), "tool3=1")
	}},
	"result with a host that was left out": {"", func(y *year) {
		y.members[4].notEnabled = true
		y.quietWeek()
		y.window()
		if !strings.Contains(strings.Join(y.trace, "\n"), "n5: left out") {
			y.fail("no result names n5")
		}
	}},
	"status with a withheld version installed": {"", func(y *year) {
		y.quietWeek()
		y.quietWeek()
		y.must(fsm.OpWithhold, model.Withheld{PackageVersion: model.PackageVersion{Package: "tool3", Version: "1"}})
		y.pass(2 * time.Minute)
		if status := y.status(); len(status.Current) > 0 || !strings.Contains(status.Summary, "a withheld version is installed on n1") {
			y.fail("the status is %q", status.Summary)
		}
		y.must(fsm.OpAllow, fsm.Allow{PackageVersion: model.PackageVersion{Package: "tool3"}})
		if status := y.status(); strings.Contains(status.Summary, "withheld") {
			y.fail("after the allow, the status is %q", status.Summary)
		}
	}},
	"production host is given up in its reboot": {"give-up", func(y *year) {
		y.release(kernel, "")
		y.quietWeek()
		y.release("tool4", "")
		y.skipTo(y.nextOpening().Add(-2 * time.Second))
		m := y.members[4]
		y.until("the reboot", func() bool { return m.versions[kernel] == 1 && m.process == nil })
		y.powerOff(m, offTime)
		y.until("the end of the deadline", func() bool { return y.Default().Member(m.id).Overdue })
		y.command("give-up", func(p *process) error { return checkedHosts(p).GiveUp(p.ctx, m.id, admin) })
		y.waitFor(time.Minute)
		y.want(y.staging(), "tool4=1") // the schedule goes on while that host is off
	}},
	"search boots the bad kernel of a failed turn": {"give-up allow", func(y *year) {
		y.quietWeek()
		y.release(kernel, losesHost)
		y.release("tool4", "")
		y.release("tool6", cutsLink)
		y.quietWeek()
		y.quietWeek()
		y.window()
		y.want(y.members, "kernel=0 tool4=1 tool6=0")
	}},
	"urgent fix that a host with a lost route holds": {"patch resume", func(y *year) {
		y.setHold(y.members[3], "libdb", true)
		y.release("tool4", losesRoute)
		y.window()
		y.midweek(func() { y.urgentFix("libdb") })
		y.want(y.production(), "libdb=1")
	}},
	"undo brings a lost route back": {"undo allow resume", func(y *year) {
		y.release("tool4", losesRoute)
		y.window()
		y.stopRuns()
		y.release("tool4", "")
		y.release("libdb", regresses)
		y.quietWeek()
		y.withdraw("tool4")
		y.quietWeek()
		y.window()
	}},
	"staging has skipped the version before a withdrawn one": {"withhold", func(y *year) {
		y.release("tool3", "")
		y.window()
		y.withdraw("tool3")
		for range 4 {
			y.quietWeek()
		}
		y.want(y.production(), "tool3=0")
	}},
	"bake without a turn fails after a missed window": {"undo", func(y *year) {
		y.twoSchedules(laterWindow, true)
		y.members[4].noRefresh = true
		y.quietWeek()
		y.members[4].noRefresh = false
		y.release("libdb", regresses)
		y.quietWeek()
		y.release("tool4", "")
		y.window()
	}},
	"lost host": {"give-up allow", func(y *year) {
		y.release(kernel, losesHost)
		y.quietWeek()
		y.quietWeek()
		y.window()
		y.want(y.members, "kernel=0 tool3=1 libssl=1")
	}},
}

func TestYear_Stories(t *testing.T) { playStories(t, yearStories) }

func playStories(t *testing.T, stories map[string]yearStory) {
	for name, story := range stories {
		t.Run(name, func(t *testing.T) {
			inYear(t, 1, func(y *year) {
				y.release("tool3", "")
				y.release("libssl", "")
				story.play(y)
				if got := strings.Join(y.commands, " "); got != story.commands || len(y.open) > 0 {
					y.fail("the operator has run %q, want %q; open calls: %v", got, story.commands, y.open)
				}
			})
		})
	}
}
