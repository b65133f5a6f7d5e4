//go:build !race || sweep

package simulation

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/patch"
	"github.com/theseusd/theseus/store/fsm"
)

// afterEvent has an event in the bake, and then requires some versions in production.
func afterEvent(versions string, event func(*year)) func(*year) {
	return func(y *year) {
		y.window()
		y.midweek(func() { event(y) })
		y.window()
		y.want(y.production(), versions)
	}
}

// beforeCatchUp has an event after the others have got the updates, and then requires some versions on a host that has missed them.
func beforeCatchUp(versions string, event func(*year)) func(*year) {
	return func(y *year) {
		late := y.members[4]
		late.notEnabled = true
		y.quietWeek()
		y.window()
		late.notEnabled = false
		y.midweek(func() {
			y.waitFor(reportTime)
			event(y)
		})
		y.window()
		y.want([]*member{late}, versions)
	}
}

// inRegression has an event after the agent has died on staging. Nobody repairs it, and a person must be called.
func inRegression(event func(*year)) func(*year) {
	return func(y *year) {
		y.release(agentPackage, killsAgent)
		y.window()
		y.unheard(func() {
			y.midweek(func() { event(y) })
			y.quietWeek()
			y.quietWeek()
		})
		y.want(y.production(), "agent=0")
		y.wantCall()
	}
}

// wantCall requires an open call at the end of a story.
func (y *year) wantCall() {
	if len(y.open) == 0 {
		y.fail("nobody is called")
	}
	y.open = nil
}

// wantCallsFor requires an open call for each of some hosts at the end of a story.
func (y *year) wantCallsFor(names ...string) {
	for _, name := range names {
		if !slices.ContainsFunc(y.open, func(call model.OperatorCall) bool { return slices.Contains(call.Wait.Hosts, name) }) {
			y.fail("nobody is called for %s: %v", name, y.open)
		}
	}
	y.open = nil
}

// proofStories are about the rule that admits an update. They begin like yearStories.
var proofStories = map[string]yearStory{
	"downgrade on staging": {"", func(y *year) {
		afterEvent("tool3=0 libssl=1", func(y *year) { y.downgrade(y.members[3], "tool3") })(y)
		y.wantWithheld("tool3=1")
	}},
	"downgrade before a catch-up": {"", beforeCatchUp("tool3=0 libssl=1", func(y *year) { y.downgrade(y.members[3], "tool3") })},
	"hold on staging": {"unhold", func(y *year) {
		y.setHold(y.members[3], "tool3", true)
		y.quietWeek()
		y.quietWeek()
		y.want(y.production(), "tool3=0 libssl=1")
		y.quietWeek()
		y.quietWeek()
		y.window()
		y.want(y.members, "tool3=1")
	}},
	"host lost in the bake of another schedule": {"give-up undo allow", func(y *year) {
		y.twoSchedules(laterWindow, true)
		openings := y.openings()
		y.opening(openings[0])
		y.release(kernel, losesHost)
		y.release("libdb", breaksDB)
		y.opening(openings[1])
		y.want(y.staging(), "tool3=1 libdb=0")
	}},
	"hold on staging, and a version every week": {"unhold", func(y *year) {
		y.setHold(y.members[3], "tool3", true)
		for range 3 {
			y.release("tool3", "")
			y.quietWeek()
		}
	}},
	"hold on staging on purpose": {"", func(y *year) {
		y.ignoreUnproven()
		y.setHold(y.members[3], "tool3", true)
		afterEvent("tool3=1", func(*year) {})(y)
	}},
	"hold on purpose, and a catch-up": {"", func(y *year) {
		y.ignoreUnproven()
		y.setHold(y.members[3], "tool3", true)
		y.quietWeek()
		y.offFor(y.members[4], y.window)
		y.release("libssl", "")
		y.release("tool4", "")
		y.midweek(func() { y.waitFor(reportTime) })
		y.window()
		y.want(y.production(), "libssl=1 tool4=0")
	}},
	"hold on purpose, and a new first host": {"", func(y *year) {
		y.ignoreUnproven()
		y.setHold(y.members[3], "tool3", true)
		y.exclude("n1")
		afterEvent("libssl=0", func(y *year) { y.exclude() })(y)
	}},
	"hold in production after the download": {"", afterEvent("tool3=0 libssl=1", func(y *year) {
		for _, m := range y.production() {
			y.setHold(m, "tool3", true)
		}
	})},
	"withdrawn": {"", func(y *year) {
		y.quietWeek()
		y.withdraw("tool3")
		y.window()
		y.want(y.production(), "tool3=0 libssl=1")
	}},
	"withdrawn, and only one host can refresh": {"", func(y *year) {
		y.quietWeek()
		y.skipTo(y.nextOpening().Add(-2 * time.Second))
		y.until("the end of the bake", func() bool { return y.Default().Bake.Over })
		y.withdraw("tool3")
		y.until("a turn", func() bool { return y.Default().Turn != nil })
		for _, m := range y.production() {
			m.noRefresh = y.Default().TurnOf(m.id) == nil
		}
		y.pass(30 * time.Second)
		y.want(y.production(), "tool3=0 libssl=1")
	}},
	"downgrade on a first host that cannot list its packages": {"", func(y *year) {
		y.quietWeek()
		y.members[3].noStatus = true
		y.downgrade(y.members[3], "tool3")
		y.skipTo(y.nextOpening().Add(-2 * time.Second))
		y.pass(30 * time.Second)
		y.want(y.production(), "tool3=0 libssl=0")
		y.members[3].noStatus = false
		y.pass(60 * time.Second)
		y.want(y.production(), "tool3=0 libssl=1")
	}},
	"one first host off, and a unit stopped on the other": {"", func(y *year) {
		y.window()
		y.members[0].instances[0].stoppedByHand = true
		y.powerOff(y.members[3], offTime)
		y.unheard(func() { y.waitFor(90 * time.Second) })
		y.wantCallsFor("n1", "n4")
	}},
	"later version by hand that only staging has seen": {"", func(y *year) {
		y.window()
		y.midweek(y.stopRuns)
		y.window()
		y.midweek(func() {
			y.release("tool3", "")
			y.byHand(y.members[3], "tool3", 2)
		})
		y.withdraw("tool3") // so that production never sees it
		y.unheard(y.quietWeek)
		y.wantCallsFor("n4")
	}},
	"regressions in two patches": {"undo undo", func(y *year) {
		y.twoSchedules(laterWindow, true)
		openings := y.openings()
		y.release("libdb", regresses)
		y.opening(openings[0])
		y.release("db", regresses)
		y.opening(openings[1])
		y.midweek(func() {})
		y.want(y.members, "db=0 libdb=0")
	}},
	"superseded": {"", afterEvent("tool3=1", func(y *year) { y.release("tool3", "") })},
	"withheld successor of a proven version": {"", func(y *year) {
		late := y.members[4]
		late.notEnabled = true
		y.release(securityTool, "")
		y.quietWeek()
		y.release(securityTool, failsScript)
		y.quietWeek()
		late.notEnabled = false
		y.quietWeek()
		var list model.HostUpdates
		var status model.Patching
		y.configure("updates", func(p *process) (err error) {
			if list, err = checkedHosts(p).Updates(securityTool, time.Now()); err == nil {
				status, err = checkedHosts(p).Patching(time.Now())
			}
			return err
		})
		named := func(u model.PendingUpdate) bool {
			return u.State == model.UpdateUnavailable && u.Version == "1" && u.Security && slices.Equal(u.Hosts, []string{late.id})
		}
		if !slices.ContainsFunc(list.Updates, named) || !strings.Contains(status.Summary, "tool5 1 is no longer available to n5") {
			y.fail("the updates are %+v, and the status says: %s", list.Updates, status.Summary)
		}
	}},
	"superseded while a host is off": {"", func(y *year) {
		y.quietWeek()
		y.release("tool3", "")
		y.offFor(y.members[4], y.window)
		y.midweek(func() {})
		y.release("tool3", "")
		y.window()
		y.want(y.members[4:], "tool3=1")
	}},
	"stopped run, and a new one": {"", func(y *year) {
		const options = "first env=staging bake 100s"
		y.startRun(patchAll, options)
		y.pass(80 * time.Second)
		y.stopRuns()
		y.startRun(patchAll, options)
		y.pass(95 * time.Second)
		y.want(y.production(), "tool3=1")
	}},
	"schedule off in a catch-up": {"", func(y *year) {
		late := y.members[4]
		late.notEnabled = true
		y.quietWeek()
		y.window()
		y.midweek(func() {
			late.notEnabled = false
			y.pass(reportTime)
		})
		y.release("tool4", "")
		y.skipTo(y.nextOpening().Add(-2 * time.Second))
		y.until("the catch-up", func() bool { return patch.Purpose(y.Default()) == model.PatchCatchUp })
		y.ask("schedule off", func(p *process) error { return checkedHosts(p).RemoveSchedule(p.ctx, admin) })
		y.waitFor(30 * time.Second)
		y.want([]*member{late}, "tool3=1 tool4=0")
	}},
	"later version by hand in the bake": {"", func(y *year) {
		y.changeSchedule(func(s *model.PatchSchedule) { s.Options.Bake = "70s" })
		afterEvent("tool3=0 libssl=1", func(y *year) {
			y.pass(35 * time.Second)
			y.release("tool3", "")
			y.byHand(y.members[3], "tool3", 2)
		})(y)
	}},
	"later version by hand after the bake": {"", afterEvent("tool3=1", func(y *year) {
		y.waitFor(2 * yearBake)
		y.release("tool3", "")
		y.byHand(y.members[3], "tool3", 2)
	})},
	"kernel withheld by its source": {"withhold", func(y *year) {
		y.release(kernel, "")
		afterEvent("kernel=0 tool3=1", func(y *year) { y.withholdSource(kernel) })(y)
	}},
	"kernel that is not booted": {"", func(y *year) {
		y.changeSchedule(func(s *model.PatchSchedule) { s.NoReboot = true })
		y.release(kernel, "")
		y.unheard(func() { afterEvent("kernel=0 tool3=1", func(*year) {})(y) })
		y.open = nil
	}},
	"old code in the agent": {"", func(y *year) {
		y.release(agentPlugin, "")
		beforeCatchUp("plugin=1", func(*year) {})(y)
	}},
	"window moved": {"", afterEvent("tool3=1", (*year).moveWindow)},
	"host excluded": {"", func(y *year) {
		afterEvent("", func(y *year) { y.exclude("n3") })(y)
		y.want(y.members[:2], "tool3=1")
	}},
	"bake made longer": {"", afterEvent("tool3=1", func(y *year) {
		y.changeSchedule(func(s *model.PatchSchedule) { s.Options.Bake = "90s" })
	})},
	"bake made longer before a catch-up": {"", beforeCatchUp("tool3=0", func(y *year) {
		y.changeSchedule(func(s *model.PatchSchedule) { s.Options.Bake = "10m" })
	})},
	"undo on one first host": {"undo allow", afterEvent("tool3=0", func(y *year) {
		y.unexplained = true
		y.operate("undo", model.HostRun{Patch: true, Undo: true, Reboot: model.RebootIfNeeded}, "on n4")
	})},
	"undo after a patch that has ended without a turn": {"undo", func(y *year) {
		y.exclude("n1")
		y.lack("libssl", y.members...)
		y.lack("openssl", y.members...)
		y.lack("tool3", y.production()...)
		y.release("db", breaksDB)
		y.quietWeek()
		y.want(y.members[3:4], "tool3=1 db=0")
		y.release("libdb", regresses)
		y.quietWeek()
		y.want(y.members[3:4], "tool3=1 libdb=0")
	}},
	"downgrade that is allowed again": {"", beforeCatchUp("tool3=0 libssl=1", func(y *year) {
		y.ignoreUnproven()
		y.downgradeAndAllow(y.members[3], "tool3")
	})},
	"downgrade that is allowed, and held on purpose": {"", afterEvent("tool3=0 libssl=1", func(y *year) {
		y.ignoreUnproven()
		y.setHold(y.members[3], "tool3", true)
		y.downgradeAndAllow(y.members[3], "tool3")
	})},
	"downgrade of a suspect": {"allow", func(y *year) {
		y.release("tool4", regresses)
		y.window()
		id := y.Default().ID
		y.unheard(func() { y.midweek(func() { y.pass(30 * time.Second) }) })
		for _, m := range y.staging() {
			y.downgrade(m, "tool4")
			y.downgrade(m, "libssl")
		}
		y.pass(2 * reportTime)
		y.allowSuspects(model.OperatorCall{Run: id})
		y.window()
		y.want(y.staging(), "libssl=0 tool4=0")
	}},
	"downgrade, and a new installation": {"", beforeCatchUp("tool3=0 libssl=1", func(y *year) {
		y.downgradeAndAllow(y.members[3], "tool3")
		y.byHand(y.members[3], "tool3", 1)
	})},
	"later version by hand before a catch-up": {"", beforeCatchUp("tool4=0 libssl=1", func(y *year) {
		y.release("tool4", "")
		for _, m := range y.staging() {
			y.byHand(m, "tool4", 1)
		}
	})},
	"passing fault, and a new run": {"allow", func(y *year) {
		const options = "first env=staging bake 100s"
		id, db := y.startRun(patchAll, options), y.members[3].instances[0]
		y.pass(80 * time.Second)
		db.flaw = unhealthy
		y.until("the failure", func() bool { return y.ByID(id).Phase == model.PhaseFailed })
		y.start(db, 0)
		y.pass(20 * time.Second)
		y.command("allow", func(p *process) error { return checkedHosts(p).AllowRun(p.ctx, id) })
		y.stopRuns()
		y.startRun(patchAll, options)
		y.pass(90 * time.Second)
		y.want(y.production(), "tool3=0")
		y.pass(50 * time.Second)
		y.want(y.production(), "tool3=1")
	}},
	"ill service in a catch-up": {"", func(y *year) {
		late := y.members[4]
		y.quietWeek()
		y.offFor(late, y.window)
		y.midweek(func() { y.pass(reportTime) })
		y.skipTo(y.nextOpening().Add(-2 * time.Second))
		y.until("the catch-up", func() bool { return patch.Purpose(y.Default()) == model.PatchCatchUp })
		y.whilePaused(y.Default().ID, func() {
			y.archive["libssl"][1].defect = regresses
			y.showDefects(y.members[3])
		})
		y.want([]*member{late}, "libssl=0")
	}},
	"no first host left after the bake": {"", func(y *year) {
		id := y.startRun(patchAll, "first n4 bake 20s")
		y.until("the end of the bake", func() bool { return y.ByID(id).Bake != nil && y.ByID(id).Bake.Over })
		y.whilePaused(id, func() {
			y.powerOff(y.members[3], offTime)
			y.must(fsm.OpMemberRemove, fsm.MemberRemove{ID: "n4"})
		})
		y.want(y.production(), "tool3=0")
	}},
	"host made a first one": {"", func(y *year) {
		afterEvent("", func(y *year) { y.label(model.Labels{"env": "staging"}, "n5") })(y)
		y.midweek(func() {})
		y.window()
		y.want(y.members, "tool3=1")
	}},
	"first host cannot refresh": {"", func(y *year) {
		y.members[3].noRefresh = true
		afterEvent("tool3=0", func(*year) {})(y)
		y.wantCall()
	}},
	"first host re-imaged": {"", afterEvent("tool3=0", func(y *year) { y.reimage(y.members[3]) })},
	"no first host left": {"", func(y *year) {
		y.changeSchedule(func(s *model.PatchSchedule) { s.Options.Exclude = []string{"n1"} })
		y.unheard(func() {
			beforeCatchUp("tool3=0", func(y *year) {
				y.powerOff(y.members[3], offTime)
				y.must(fsm.OpMemberRemove, fsm.MemberRemove{ID: "n4"})
			})(y)
			y.window()
		})
		y.wantCall()
	}},
	"approval when staging has the updates": {"approve", func(y *year) {
		y.changeSchedule(func(s *model.PatchSchedule) { s.Options.HoldAfter = 1 })
		for _, m := range y.staging() {
			y.byHand(m, "tool3", 1)
			y.byHand(m, "libssl", 1)
		}
		y.quietWeek()
		y.window()
		y.want(y.members, "tool3=1")
	}},
	"ill before a catch-up": {"", func(y *year) {
		y.release(agentPackage, "")
		y.unheard(func() {
			beforeCatchUp("agent=0", func(y *year) {
				y.archive[agentPackage][1].defect = killsAgent
				y.showDefects(y.members[3])
			})(y)
		})
		y.open = nil
	}},
	"dead daemon after the bake, and a further update": {"", func(y *year) {
		late := y.members[4]
		y.release(agentPackage, "")
		y.lack(agentPackage, y.members[:3]...)
		y.exclude(late.id)
		y.quietWeek()
		y.quietWeek()
		y.archive[agentPackage][1].defect = killsAgent
		y.showDefects(y.members[3])
		y.release("tool4", "")
		y.exclude()
		y.unheard(func() {
			y.quietWeek()
			y.window()
		})
		y.want([]*member{late}, "agent=0")
		y.wantCallsFor("n4")
	}},
	"dead daemon": {"undo", func(y *year) {
		y.release(agentPackage, killsAgent)
		y.quietWeek()
		y.wantWithheld("agent=1")
		afterEvent("agent=0 tool3=1", func(*year) {})(y)
	}},
	"dead daemon, and a new run": {"repair repair", func(y *year) {
		y.release(agentPackage, killsAgent)
		y.window()
		y.stopRuns()
		y.pass(70 * time.Second) // the hosts drop that run's records
		y.midweek(func() { y.startRun(patchAll, "first env=staging bake 20s") })
		y.want(y.production(), "agent=0")
	}},
	"dead daemon, and a restore":     {"", inRegression((*year).restore)},
	"dead daemon, and an urgent fix": {"patch", inRegression(func(y *year) { y.urgentFix("libdb") })},
	"restore after the bake": {"", afterEvent("tool3=0", func(y *year) {
		y.waitFor(yearBake)
		y.restore()
	})},
	"a repair clears the suspect": {"repair repair allow", func(y *year) {
		y.release("tool4", regresses)
		y.window()
		y.unheard(func() { y.midweek(func() {}) })
		y.wantWithheld("libssl=1")
		y.repair()
		y.pass(reportTime)
		for range 3 {
			y.quietWeek()
		}
		y.want(y.production(), "libssl=1 tool4=0")
	}},
	"withdrawn before a first host has listed it": {"", func(y *year) {
		y.watchAlerts("env=staging")
		y.members[3].noRefresh = true
		y.window()
		y.members[3].noRefresh = false
		y.midweek(func() { y.withdraw("tool3") })
		for range 2 { // the run misses these windows, in which it would find that out
			y.inIncident(y.newSeries(), y.window)
			y.midweek(func() {})
		}
	}},
	"two bakes on a host have one suspect": {"undo", func(y *year) {
		y.twoSchedules(laterWindow, true)
		y.changeSchedule(func(s *model.PatchSchedule) { s.Options.Bake = "90s" })
		y.lack(agentPackage, y.members[4])
		y.release(agentPackage, killsAgent)
		openings := y.openings()
		y.opening(openings[0])
		y.release("tool4", "")
		y.opening(openings[1])
		y.midweek(func() {})
		y.wantWithheld("agent=1")
	}},
	"two platforms": {"", func(y *year) {
		y.onTrixie(y.members[3:]...)
		y.setHold(y.members[3], "tool3", true)
		y.unheard(func() { afterEvent("libssl=1", func(*year) {})(y) })
		y.want(y.members[:3], "tool3=1")
		y.open = nil
	}},
	"platform without a first host": {"", func(y *year) {
		y.onTrixie(y.members[4])
		afterEvent("tool3=1", func(*year) {})(y)
	}},
	"source that staging lacks": {"", func(y *year) {
		y.lack("tool3", y.staging()...)
		y.lack("tool4", y.staging()...)
		beforeCatchUp("tool3=1 tool4=0", func(y *year) { y.release("tool4", "") })(y)
	}},
	"dead daemon in two schedules": {"undo undo", func(y *year) {
		y.twoSchedules(yearWindow, false)
		y.release(agentPackage, killsAgent)
		y.quietWeek()
		y.want(y.members, "agent=0")
	}},
	"two schedules share their first hosts": {"", func(y *year) {
		y.twoSchedules(laterWindow, true)
		y.changeSchedule(func(s *model.PatchSchedule) { s.Options.Bake = "90s" })
		openings := y.openings()
		y.opening(openings[0])
		y.release("tool3", "")
		y.opening(openings[1])
		y.midweek(func() {})
		y.window()
		y.want(y.members[1:3], "tool3=1")
	}},
}

func TestYear_Proofs(t *testing.T) { playStories(t, proofStories) }
