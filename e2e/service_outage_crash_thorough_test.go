//go:build thorough

package e2e

import (
	"encoding/json"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/theseusd/theseus/e2e/lab"
	"github.com/theseusd/theseus/internal/testrig/crash"
	"github.com/theseusd/theseus/model"
)

// Every member dies once at the point, on the way forward and on the way back.
func TestOutage_KilledAtEveryPoint(t *testing.T) {
	t.Parallel()
	l := newTillLab(t, crash100)
	for _, name := range crash.OutagePoints() {
		for _, point := range []string{name + ":before", name + ":after"} {
			l.step(point, func(t *testing.T, l tillLab) {
				points := slices.Repeat([]string{point}, len(l.Hosts))
				l.restartArmed(points)
				l.awaitHealthy("till")
				r, file := l.release(lab.TillRelease{})
				l.theseus(0, "system upgrade "+file+shipHeld)
				check(t, l.till.AwaitServing(testContext(t), r.Version()))
				l.wantOrder("backup migrate")
				if name != "outage-recall" {
					l.wantCrashes(points)
				}

				l.restartArmed(points)
				l.awaitHealthy("till")
				l.rollBack()
				l.wantOrder("undo")
				if !slices.Contains([]string{"outage-hold", "outage-stop", "outage-try"}, name) {
					l.wantCrashes(points)
				}
			})
		}
	}
}

// outageFault strikes while a host waits at a gate, and opens the gate.
type outageFault struct {
	name   string
	strike func(l tillLab, h *lab.Host, gate string)
	// codes holds the possible exit codes in the stages where the fault changes the outcome.
	codes map[model.OutageStage][]int
}

// A host that has rebooted cannot show that nothing was started.
var afterReboot = map[model.OutageStage][]int{model.OutageBackingUp: {7}, model.OutageMigrating: {8},
	model.OutageCopying: {8}, model.OutageUndoing: {8}}

var outageFaults = []outageFault{
	{"daemon", func(l tillLab, h *lab.Host, gate string) {
		l.killUnit(h, "theseusd")
		l.openGate(gate)
	}, nil},
	{"helper", func(l tillLab, h *lab.Host, gate string) {
		l.killUnit(h, "theseus-service-helper")
		l.openGate(gate)
	}, nil},
	{"leader", func(l tillLab, _ *lab.Host, gate string) {
		old := l.leader()
		l.on(old, "systemctl kill --signal KILL theseusd; systemctl stop theseusd")
		l.openGate(gate)
		l.awaitLeaderWithout(old)
		l.on(old, "systemctl reset-failed; systemctl start theseusd")
	}, nil},
	{"power", func(l tillLab, h *lab.Host, gate string) {
		check(l.t, h.PowerOff(testContext(l.t)))
		l.openGate(gate)
		check(l.t, h.PowerOn(testContext(l.t)))
	}, afterReboot},
	{"all power", func(l tillLab, _ *lab.Host, gate string) {
		for _, h := range l.Hosts {
			check(l.t, h.PowerOff(testContext(l.t)))
		}
		l.openGate(gate)
		for _, h := range l.Hosts {
			check(l.t, h.PowerOn(testContext(l.t)))
		}
	}, afterReboot},
	{"split", func(l tillLab, h *lab.Host, gate string) {
		check(l.t, h.CutLink(testContext(l.t)))
		l.openGate(gate)
		l.awaitLeaderWithout(h)
		check(l.t, h.MendLink(testContext(l.t)))
	}, nil},
}

// awaitLeaderWithout waits until the other members have a leader, and count a host as offline.
func (l tillLab) awaitLeaderWithout(gone *lab.Host) {
	l.t.Helper()
	l.await("a cluster without "+gone.Name, func() (bool, error) {
		status, body, err := l.api.Send(testContext(l.t), l.others(gone)[0], "GET", "/api/v3/hosts?consistent=true", "")
		if err != nil || status != http.StatusOK {
			return false, err
		}
		var all []model.Host
		err = json.Unmarshal(body, &all)
		return slices.ContainsFunc(all, func(h model.Host) bool { return h.Name == gone.Name && h.Offline }), err
	})
}

func TestOutage_FaultInEveryStage(t *testing.T) {
	t.Parallel()
	for _, f := range outageFaults {
		t.Run(f.name, func(t *testing.T) {
			t.Parallel()
			l := newTillLab(t, v100)
			for _, s := range outageStages {
				l.step(string(s.name), func(t *testing.T, l tillLab) { l.strikeIn(s, f) })
			}
			l.step(string(model.OutageRecalling), func(t *testing.T, l tillLab) {
				_, file := l.release(lab.TillRelease{})
				l.theseus(0, "system upgrade "+file+shipHeld)
				check(t, l.till.Judge())
				l.closeGate("drain")
				wait := l.launch(withConsent)
				f.strike(l, l.awaitEvents("at-drain", 1), "drain")
				wait(0)
				l.excuseCopies()
			})
		})
	}
}

// strikeIn ships a release with a fault in a stage, and takes a way out if the upgrade calls for one.
func (l tillLab) strikeIn(s outageStage, f outageFault) {
	r, h, wait := l.shipUntil(s, "")
	f.strike(l, h, s.gate)
	codes := f.codes[s.name]
	switch {
	case codes != nil:
	case s.build == "":
		codes = []int{0}
	default:
		codes = []int{7}
	}
	code, _ := wait(codes...)
	if code != 8 && s.name != model.OutageBackingUp {
		l.wantCount("migrate", 1)
	}
	switch {
	case code == 0:
		l.running = r
	case code == 8 && s.build == "":
		l.wantHeld(l.Hosts...)
		l.wantCount("undo", 0)
		l.awaitHostsOnline()
		l.theseus(0, "system upgrade --staged"+shipNow)
		l.wantCount("backup", 1)
		l.running = r
	case code == 8:
		l.wantHeld(l.Hosts...)
		l.awaitHostsOnline()
		wantRollbackOffer(l.t, l.theseus(6, "system upgrade rollback"), "writes")
		l.rollBack()
	}
}

// A host stays off for longer than the outage waits for it.
func TestOutage_HostStaysOff(t *testing.T) {
	t.Parallel()
	l := newTillLab(t, v100)
	n2, n3 := l.Hosts[1], l.Hosts[2]
	via := func(l tillLab, args string) string { return l.begin(n2, strings.Fields(args+" -o table")...)(0) }
	l.step("before the migration", func(t *testing.T, l tillLab) {
		_, _, wait := l.shipUntil(inStopping, "")
		check(t, n3.PowerOff(testContext(t)))
		l.openGate("drain")
		l.awaitEvents("till-start", 2)
		check(t, n3.PowerOn(testContext(t)))
		_, out := wait(7)
		wantWords(t, out, "n3: did not answer")
		l.wantCount("migrate", 0)
	})
	l.step("with the attempt", func(t *testing.T, l tillLab) {
		r, h, wait := l.shipUntil(inMigrating, "")
		check(t, h.PowerOff(testContext(t)))
		l.openGate("migrate")
		l.awaitWaiting("may still run on " + h.Name)
		wantWords(t, via(l, "status"), "needs you", "theseus host give-up "+h.Name)
		via(l, "host give-up "+h.Name)
		wantWords(t, l.awaitEnd().Final, "the database may still be at work")
		l.wantHeld(l.others(h)...)
		check(t, h.PowerOn(testContext(t)))
		wait(8)
		l.awaitHostsOnline()
		l.wantHeld(h)
		l.wantOrder("backup migrate")
		l.wantCount("undo", 0)
		l.theseus(0, "system upgrade --staged"+shipNow)
		l.running = r
	})
	l.step("with the first instance", func(t *testing.T, l tillLab) {
		r, h, wait := l.shipUntil(inTrying, "")
		check(t, h.PowerOff(testContext(t)))
		l.openGate("first")
		l.awaitWaiting(h.Name + " does not answer")
		wantWords(t, via(l, "status"), "needs you", "the outage of till cannot end")
		l.wantHeld(l.others(h)...)
		check(t, h.PowerOn(testContext(t)))
		wait(0)
		l.running = r
	})
	l.step("at its start", func(t *testing.T, l tillLab) {
		r, _, wait := l.shipUntil(inMigrating, "")
		check(t, n3.PowerOff(testContext(t)))
		l.openGate("migrate")
		for _, h := range l.others(n3) {
			l.awaitOn(h, "grep -x "+r.Version()+" /run/worker/version")
		}
		check(t, n3.PowerOn(testContext(t)))
		wait(0)
		l.running = r
	})
}
