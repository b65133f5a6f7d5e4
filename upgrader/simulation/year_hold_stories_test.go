//go:build !race || sweep

package simulation

import (
	"testing"
	"time"
)

// blackoutInBake keeps a security update from some hosts for three windows, with an event at the beginning. Nobody is called.
func blackoutInBake(on string, event func(*year)) func(*year) {
	return func(y *year) {
		y.release(securityTool, "")
		y.window()
		y.midweek(func() {
			y.blackOut(on, 3)
			event(y)
		})
		y.release(securityTool, "")
		for range 4 {
			y.quietWeek()
		}
		y.quietWeek()
		y.want(y.members, "tool3=1 tool5=2")
	}
}

// withAlerts has an event in a bake that Prometheus watches. Production gets the updates in the next window.
func withAlerts(on string, event func(*year)) func(*year) {
	return func(y *year) {
		y.watchAlerts(on)
		afterEvent("tool3=1", event)(y)
	}
}

func incidentOf(series string, d time.Duration) func(*year) {
	return func(y *year) { y.inIncident(series, func() { y.waitFor(d) }) }
}

// unapprovedAfter approves the first versions, and has an event while the next ones wait for their approval.
func unapprovedAfter(event func(*year)) func(*year) {
	return func(y *year) {
		y.requireApproval()
		y.quietWeek()
		y.approveLate(3)
		y.release("tool4", "")
		y.window()
		y.midweek(func() {})
		event(y)
		y.quietWeek()
		y.quietWeek()
		y.want(y.production(), "tool3=1 tool4=0")
		y.quietWeek()
		y.window()
		y.want(y.production(), "tool4=1")
	}
}

// holdStories are about blackouts, alerts and approvals. They begin like yearStories.
var holdStories = map[string]yearStory{
	"blackout":                  {"", blackoutInBake("", func(*year) {})},
	"blackout of production":    {"", blackoutInBake("env=production", func(*year) {})},
	"blackout of one host":      {"", blackoutInBake("n2", func(*year) {})},
	"blackout of a first host":  {"", blackoutInBake("n4", func(*year) {})},
	"blackout across a restore": {"", blackoutInBake("env=production", (*year).restore)},
	"blackout ends in a window": {"", func(y *year) {
		y.quietWeek()
		y.blackOutUntil("", y.nextOpening().Add(90*time.Second))
		y.window()
		y.waitFor(2 * time.Minute)
		y.want(y.production(), "tool3=1")
	}},
	"undo in a blackout": {"undo", func(y *year) {
		y.release("libssl", regresses)
		afterEvent("libssl=0", func(y *year) { y.blackOut("", 1) })(y)
		y.want(y.staging(), "libssl=0")
	}},
	"short alert":       {"", withAlerts("env=staging", incidentOf("slow", 30*time.Second))},
	"lasting alert":     {"resolve", withAlerts("env=staging", incidentOf("slow", 90*time.Second))},
	"silent server":     {"resolve", withAlerts("", incidentOf("", 90*time.Second))},
	"alert fires twice": {"accept", withAlerts("env=staging", (*year).fireTwice)},
	"alert in a window": {"resolve", func(y *year) {
		y.watchAlerts("env=production")
		y.quietWeek()
		y.inIncident("slow", y.window)
		y.want(y.production(), "tool3=1")
	}},
	"standing alert": {"", func(y *year) {
		y.watchAlerts("env=production")
		y.quietWeek()
		y.inIncident("slow", func() {
			y.unheard(y.quietWeek)
			y.wantCallsFor("n2")
		})
	}},
	"forgotten maintenance": {"", func(y *year) {
		y.quietWeek()
		y.enterMaintenance("n5", true)
		y.unheard(func() {
			y.quietWeek()
			y.waitFor(time.Minute)
		})
		y.wantCallsFor("n5")
	}},
	"alert fires twice, and a stop": {"", func(y *year) {
		y.watchAlerts("env=staging")
		y.quietWeek()
		y.unheard(func() {
			y.fireTwice()
			y.stopRuns()
		})
		y.quietWeek()
		y.want(y.production(), "tool3=0")
		y.window()
		y.want(y.production(), "tool3=1")
	}},
	"alert beside an approval": {"", func(y *year) {
		y.watchAlerts("env=staging")
		y.requireApproval()
		y.approveLate(1)
		y.quietWeek()
		y.inIncident("slow", func() {
			y.waitFor(40 * time.Second)
			y.wantCallsFor("n2")
		})
	}},
	"alerts across a restore": {"resolve", func(y *year) {
		y.watchAlerts("")
		y.window()
		y.midweek(y.restore)
		y.quietWeek()
		y.window()
		y.want(y.production(), "tool3=1")
	}},
	"undo while an alert fires": {"undo allow", func(y *year) {
		y.watchAlerts("env=staging")
		y.window()
		y.inIncident("slow", func() {
			y.unheard(y.quietWeek)
			y.wantCall()
			y.undo(y.Default().ID)
		})
		y.want(y.members, "tool3=0")
		y.midweek(func() {})
	}},
	"late approval":                  {"", unapprovedAfter(func(*year) {})},
	"no approval, and a stopped run": {"", unapprovedAfter((*year).stopRuns)},
	"no approval, and a new host":    {"", unapprovedAfter(func(y *year) { y.reimage(y.members[4]) })},
	"no approval, and a failed turn": {"", unapprovedAfter(func(y *year) {
		y.stopRuns()
		y.release("libdb", breaksDB)
	})},
	"approval across a restore": {"", unapprovedAfter(func(y *year) {
		y.approveEarly(false)
		y.restore()
	})},
	"approval is required in a bake": {"", func(y *year) {
		y.quietWeek()
		y.requireApproval()
		y.approveLate(1)
		y.window()
		y.wantCall()
	}},
	"the next patch follows an approval at once": {"", func(y *year) {
		y.requireApproval()
		y.unheard(y.quietWeek)
		y.release("tool4", "")
		y.window()
		y.want(y.staging(), "tool4=1")
	}},
	"approval waives the bake": {"", func(y *year) {
		y.requireApproval()
		y.windowWithWaiver()
		y.want(y.production(), "tool3=1")
	}},
	"waiver of a bake that ends before a lost route counts": {"", func(y *year) {
		y.release("tool4", losesRoute)
		y.skipTo(y.nextOpening().Add(-2 * time.Second))
		y.until("the bake stands", func() bool { return y.Default() != nil && y.Default().Bake != nil && y.Default().Bake.Wait != nil })
		y.approveEarly(true)
		y.stopRuns()
		y.unheard(y.window)
		y.want(y.production(), "tool4=0")
		y.open = nil
	}},
}

func TestYear_Holds(t *testing.T) { playStories(t, holdStories) }
