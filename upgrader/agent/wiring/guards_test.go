package wiring_test

import (
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/theseusd/theseus/internal/os/unit"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
)

// This file holds every guard against every path that takes an instance out of service. A new path meets all
// guards, and a new guard all paths, unless the guard gives a reason. n2 always goes first.

// path starts one kind of work.
type path func(*world)

var paths = map[string]path{
	"upgrade":  (*world).begin,
	"rollback": (*world).askRollback,
	"restart":  (*world).beginRestart,
	"patch":    func(w *world) { w.beginOnHosts(patchHosts) },
	"security": func(w *world) {
		w.beginOnHosts(model.HostRun{Patch: true, Security: true, Reboot: model.RebootIfNeeded})
	},
	"offline": func(w *world) {
		w.beginOnHosts(model.HostRun{Patch: true, Offline: true, Reboot: model.RebootIfNeeded})
	},
	"scheduled":   (*world).beginScheduled,
	"reboot":      func(w *world) { w.beginOnHosts(rebootHosts) },
	"maintenance": func(w *world) { w.enter("n2", true) },
	"planned-reboot": func(w *world) {
		w.host("n2").system.needsReboot = true
		w.beginOnHosts(patchHosts)
	},
	"unplanned-reboot": func(w *world) {
		w.host("n2").system.harmless = true
		w.host("n2").system.asksForReboot = true
		w.beginOnHosts(patchHosts)
	},
}

func (w *world) beginScheduled() {
	w.must(fsm.OpPatchSchedule, fsm.PatchSchedule{Schedule: &model.PatchSchedule{Window: "00:00-23:00 UTC"}})
	w.must(fsm.OpHostsStart, fsm.HostsStart{Upgrade: w.stagedOnHosts(patchHosts), Closes: "2000-01-01T23:00:00Z"})
}

// guard is a fault on n2, and the state that the cluster must be in a while later.
type guard struct {
	at     string // the event of n2 that brings the fault, without its image; "" is before the start
	fault  func(*member)
	stops  string            // the hosts whose instances have stopped
	says   string            // a part of what the operator is told
	serves bool              // if n2 has stopped, it is undrained again
	except map[string]string // by a list of paths, why the guard does not apply
}

var (
	wellUnit   = unit.Summary{Duty: unit.Always, Well: true}
	failedUnit = unit.Summary{Duty: unit.Always, Failed: true, Description: ssh + " has failed"}
)

func refusesStop(m *member) { m.fails["safe-to-stop"] = always }
func sickPeer(m *member)    { m.host("n3").sick = true }
func failsCheck(m *member)  { m.fails["check"] = always }
func breaksSSH(m *member)   { m.system.units[ssh] = failedUnit }
func losesMount(m *member) {
	m.system.atBoot = []model.Finding{{Name: "mounts", Severity: model.Soft, What: "/data would not return"}}
	m.system.badFstab = []string{"/data"}
}

const (
	operatorsOwn = "the operator works on the host, perhaps to repair just that; only the exit judges it"
	ranBefore    = "the check is about the new version, and must not bar the way back"
	noReboot     = "upgrade rollback restart patch security offline scheduled"
)

var (
	exceptMaintenance = map[string]string{"maintenance": operatorsOwn}
	onlyReboots       = map[string]string{"maintenance": operatorsOwn, noReboot: "the host does not reboot"}
	onlyHostTurns     = map[string]string{"maintenance": operatorsOwn, "upgrade rollback restart": "it changes one service, and watches its companions and neighbours"}
)

var guards = map[string]guard{
	"safe-to-stop":                 {fault: refusesStop, says: "cannot spare"},
	"safe-to-stop after the drain": {at: "drain", fault: refusesStop, says: "cannot spare"},
	"sick peer":                    {fault: sickPeer, says: "n3"},
	"sick peer after the drain":    {at: "drain", fault: sickPeer, says: "n3"},
	"drain fails":                  {fault: func(m *member) { m.fails["drain"] = always }, says: "drain failed"},
	"check": {fault: failsCheck, says: "check failed",
		except: map[string]string{"maintenance": operatorsOwn, "rollback": ranBefore}},
	"check in the turn": {at: "[claimed]", fault: failsCheck, says: "check failed", except: map[string]string{"maintenance": operatorsOwn,
		"rollback": ranBefore,
		"upgrade":  "a package's check may require that no host runs the new version yet; a failed version is reverted"}},
	"quorum": {fault: func(m *member) { m.fails["quorum"] = always }, says: "a voter lags",
		except: map[string]string{noReboot: "theseusd keeps running"}},
	"bad boot":             {fault: losesMount, says: "/data would not return", except: onlyReboots},
	"bad boot in the turn": {at: "[claimed]", fault: losesMount, says: "/data would not return", except: onlyReboots},

	"unhealthy":              {at: "stop", fault: func(m *member) { m.sick = true }, stops: "n2", says: "refused", except: exceptMaintenance},
	"unhealthy in probation": {at: "[probation]", fault: func(m *member) { m.sick = true }, stops: "n2", says: "refused", except: exceptMaintenance},
	"unit lost":              {at: "stop", fault: breaksSSH, stops: "n2", says: ssh + " has failed", except: onlyHostTurns},
	"unit lost in probation": {at: "[probation]", fault: breaksSSH, stops: "n2", says: ssh + " has failed", except: onlyHostTurns},
	"drained unit stays stopped": {at: "drain", fault: func(m *member) { delete(m.system.units, ssh) }, stops: "n2", serves: true,
		says: ssh + " no longer runs", except: onlyHostTurns},
	"after-start hangs": {at: "stop", stops: "n2", serves: true, says: "after-start did not end within 4s", except: exceptMaintenance,
		fault: func(m *member) {
			m.takes["after-start"] = time.Hour
			m.takes["after-start@old"] = time.Hour
		}},
}

func (g guard) applies(path string) bool {
	for list := range g.except {
		if slices.Contains(strings.Fields(list), path) {
			return false
		}
	}
	return true
}

// guardedWorld prepares hosts with slow drains, of which n2 goes first on every path.
func guardedWorld(w *world) *member {
	w.build.Commands = append([]string{"after-start", "rank"}, w.build.Commands...)
	w.options.More = map[string]string{model.OptionHealthWait: "4s"}
	w.options.Deadline = time.Minute
	n2 := w.host("n2")
	n2.rank = -1
	n2.system.units = map[string]unit.Summary{ssh: wellUnit}
	n2.takes["drain"] = 3 * time.Second
	n2.takes["drain@old"] = 3 * time.Second
	w.wait(4 * time.Second)
	return n2
}

// worldFor is guardedWorld in the state from which a path starts.
func worldFor(w *world, path string) *member {
	n2 := guardedWorld(w)
	if path == "rollback" { // of n2 alone
		w.options.HoldAfter = 1
		w.begin()
		w.until(func() bool { return w.upgrade().Paused != nil })
		w.story = nil
	}
	return n2
}

func (w *world) told() string {
	if m := w.picture.OldestMaintenance(); m != nil {
		return m.Why
	}
	return strings.Join(w.upgrade().Transcript, "\n") + w.upgrade().Wait.Why
}

func TestGuards_EveryPath(t *testing.T) {
	for name, g := range guards {
		for pathName, begin := range paths {
			if !g.applies(pathName) {
				continue
			}
			run(t, name+"/"+pathName, 3, func(w *world) {
				n2 := worldFor(w, pathName)
				switch {
				case g.at == "":
					g.fault(n2)
				case g.at == "drain" && pathName != "upgrade" && pathName != "rollback":
					w.at("n2 drain@old", func() { g.fault(n2) })
				default:
					w.at("n2 "+g.at, func() { g.fault(n2) })
				}
				begin(w)
				w.wait(45 * time.Second)
				expect(w, "stops", strings.Join(slices.Compact(strings.Fields(w.hostsOf("stop"))), " "), g.stops)
				says := g.says
				if pathName == "rollback" { // it has the manifest's timeout in place of health-wait
					says = strings.Replace(says, "within 4s", "within 5s", 1)
				}
				w.expectText("message", w.told(), says)
				if g.stops != "" {
					expect(w, "status", w.upgrade().Status(), "failed")
					expect(w, "undrained", w.hostsOf("undrain")+w.hostsOf("undrain@old") != "", g.serves)
				}
			})
		}
	}
}

// Without this test, a path that never stops anything would pass the guards.
func TestGuards_PathsStopWithoutFault(t *testing.T) {
	for name, begin := range paths {
		run(t, name, 3, func(w *world) {
			worldFor(w, name)
			begin(w)
			w.wait(45 * time.Second)
			if name == "maintenance" || name == "rollback" {
				w.expectStops("n2")
				return
			}
			w.expectStops("n2 n1 n3")
			w.expectCompleted()
		})
	}
}

// ending interrupts the work on n2 at its stop.
type ending func(*world)

var endings = map[string]ending{
	"undisturbed": func(*world) {},
	"killed":      func(w *world) { w.host("n2").crash(5 * time.Second) },
	"no quorum":   func(w *world) { w.noQuorum = true },
	"failed":      func(w *world) { w.host("n2").sick = true },
	"peer fails":  func(w *world) { w.host("n3").sick = true },
	"given up": func(w *world) {
		w.host("n2").crash(20 * time.Second)
		if w.upgrade() == nil || w.upgrade().Archive.Hosts != nil { // a service's turn expires instead
			w.must(fsm.OpHostGiveUp, fsm.HostRef{Member: "n2"})
		}
	},
}

// However a turn ends, its instance runs again, has had its after-start, and is undrained once it is healthy.
func TestGuards_EveryEnding(t *testing.T) {
	for name, end := range endings {
		for pathName, begin := range paths {
			run(t, name+"/"+pathName, 3, func(w *world) {
				n2 := worldFor(w, pathName)
				n2.watchesHost = true
				go n2.current.agent.WatchHost(n2.current.life)
				synctest.Wait() // for its first look at the records, which the test writes without the lock
				w.at("n2 stop", func() { end(w) })
				begin(w)
				w.wait(40 * time.Second)
				w.noQuorum, n2.sick, w.host("n3").sick = false, false, false
				if w.picture.OldestMaintenance() != nil {
					w.must(fsm.OpMaintenanceExit, fsm.MaintenanceExit{Member: "n2"})
				}
				w.wait(40 * time.Second)
				story := strings.ReplaceAll(strings.Join(w.events("n2"), " "), "@old", "")
				story = story[strings.LastIndex(story, " stop "):]
				if n2.stopped || !regexp.MustCompile(` start.* after-start.* undrain`).MatchString(story) {
					w.t.Errorf("n2 ends with%s", story)
				}
			})
		}
	}
}
