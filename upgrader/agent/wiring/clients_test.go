package wiring_test

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/theseusd/theseus/host"
	"github.com/theseusd/theseus/host/system"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/manifest"
	"github.com/theseusd/theseus/store/fsm"
)

// fakeLogin is the only client check of a machine.
type fakeLogin struct {
	result      func() manifest.CheckResult // nil passes
	failed      int                         // the tries that have not passed
	customDrain bool
	tries       int
	alter       func(*manifest.CheckReport) // if set, modifies each report

	pages func(manifest.CheckSelection) manifest.CheckList // if set, takes the place of the login
}

func (h fakeHost) TryClients(_ context.Context, _ string, s manifest.CheckSelection) (manifest.CheckReport, error) {
	defer h.lock()()
	if h.login.pages != nil {
		return manifest.CheckReport{Checks: h.login.pages(s)}, nil
	}
	c := manifest.ClientCheck{Step: "the login", Target: h.name, Result: manifest.CheckPassed}
	if !s.Includes(c) {
		return manifest.CheckReport{}, nil
	}
	if h.login.result != nil {
		c.Result = h.login.result()
	}
	if c.Result != manifest.CheckPassed {
		c.Detail = "no"
		h.login.failed++
	}
	h.login.tries++
	report := manifest.CheckReport{Checks: manifest.CheckList{c}}
	if h.login.alter != nil {
		h.login.alter(&report)
	}
	return report, nil
}

// failLogin gives db a recipe. Its login on a host has a result while a condition holds.
func (w *world) failLogin(name string, result manifest.CheckResult, while func() bool) {
	for _, m := range w.members {
		m.recipe = "pgbouncer"
	}
	w.options.Deadline = 10 * time.Minute
	w.host(name).login.result = func() manifest.CheckResult {
		if while() {
			return result
		}
		return manifest.CheckPassed
	}
}

// between returns a condition that holds from one event of a host until another.
func (w *world) between(name, first, last string) func() bool {
	return func() bool { return slices.Contains(w.events(name), first) && !slices.Contains(w.events(name), last) }
}

func forever() bool { return true }

func (w *world) healthy(name string) bool { return w.picture.Members[name].Instance("db").Healthy }

func TestClients_LostInPatch(t *testing.T) {
	for _, result := range manifest.CheckFailures {
		run(t, string(result), 3, func(w *world) {
			w.host("n2").system.keeps = true
			w.failLogin("n2", result, w.between("n2", "patch", "reinstall"))
			w.runOnHosts(patchHosts)
			w.expectUndo(model.Undone, "db: its clients were served before the turn, but now the login at n2 fails")
			if w.when("n2", "undrain@old").Before(w.when("n2", "reinstall")) {
				w.t.Error("the bad build was undrained")
			}
		})
	}
}

func TestClients_OneFailureBeforeTurn(t *testing.T) {
	inWorld(t, 3, func(w *world) {
		patched := w.between("n2", "patch", "")
		w.failLogin("n2", manifest.CheckFailed, func() bool { return w.host("n2").login.failed == 0 || patched() })
		w.runOnHosts(patchHosts)
		w.expectRow("n2", model.StepFailed, "the login at n2 fails")
	})
}

func TestClients_LostInUpgrade(t *testing.T) {
	inWorld(t, 3, func(w *world) {
		w.failLogin("n1", manifest.CheckFailed, func() bool { return w.host("n1").image == "new" })
		w.roll()
		w.expectRow("n1", model.StepReverted, "the login at n1 fails")
		w.expectImages("old old old")
		w.expectBlame(true)
	})
}

// As with etcd, whose version 3.3 has no JSON gateway at the path of 3.4.
func TestClients_RollbackLosesWhatOnlyNewVersionCan(t *testing.T) {
	inWorld(t, 3, func(w *world) {
		w.failLogin("n1", manifest.CheckFailed, func() bool { return w.host("n1").image == "old" })
		w.rollBack(func() {})
		expect(w, "rollback", w.upgrade().Back, model.BackDone)
		w.expectImages("old old old")
	})
}

func TestClients_LostInRollback(t *testing.T) {
	inWorld(t, 3, func(w *world) {
		broken := false
		w.failLogin("n1", manifest.CheckFailed, func() bool { return broken && w.host("n1").image == "old" })
		w.rollBack(func() { broken = true })
		w.expectRow("n1", model.StepFailed, "the login at n1 fails")
	})
}

func TestClients_UnhealthyUntilRepaired(t *testing.T) {
	inWorld(t, 3, func(w *world) {
		n2 := w.host("n2")
		w.failLogin("n2", manifest.CheckFailed, w.between("n2", "patch", ""))
		w.runOnHosts(patchHosts)
		n2.current.kill()
		n2.boot()
		w.wait(5 * time.Minute)
		expect(w, "healthy", w.healthy("n2"), false)
		w.expectText("reason", w.picture.Members["n2"].Instance("db").Reason, `SKIP_CLIENT_CHECKS="n2"`)
		expect(w, "undrained", w.hostsOf("undrain@old"), "")
		n2.login.result = nil
		w.wait(time.Minute)
		expect(w, "healthy after the repair", w.healthy("n2"), true)
		expect(w, "undrained after the repair", w.hostsOf("undrain@old"), "n2")
	})
}

func TestClients_FewRefusedLogins(t *testing.T) {
	run(t, "wrong from the start", 3, func(w *world) {
		w.leaders = nil
		w.failLogin("n2", manifest.CheckRefused, forever)
		w.planFindings()
		w.expectText("plan", fmt.Sprint(w.planFindings()), "db on n2: the login at n2 does not count")
		w.runOnHosts(patchHosts)
		w.wait(9 * time.Minute)
		w.expectCompleted()
		expect(w, "healthy", w.healthy("n2"), true)
		expect(w, "refused logins", w.host("n2").login.failed, 1)
	})
	run(t, "refused by the update", 3, func(w *world) {
		w.failLogin("n2", manifest.CheckRefused, w.between("n2", "patch", ""))
		w.runOnHosts(patchHosts)
		w.wait(9 * time.Minute)
		expect(w, "refused logins", w.host("n2").login.failed, 2)
	})
}

func TestClients_CustomDrain(t *testing.T) {
	run(t, "turns the check away", 3, func(w *world) {
		w.host("n2").login.customDrain = true
		w.failLogin("n2", manifest.CheckFailed, w.between("n2", "drain@old", "undrain@old"))
		w.runOnHosts(patchHosts)
		w.expectCompleted()
	})
	run(t, "hides a loss", 3, func(w *world) {
		w.host("n2").login.customDrain = true
		w.failLogin("n2", manifest.CheckFailed, w.between("n2", "drain@old", ""))
		w.runOnHosts(patchHosts)
		w.expectRow("n2", model.StepFailed, "the login at n2 fails")
	})
}

func TestClients_LostInBake(t *testing.T) {
	for result, want := range map[manifest.CheckResult]model.Phase{
		manifest.CheckFailed:    model.PhaseFailed,
		manifest.CheckRefused:   model.PhaseRolling, // a person may have changed the password
		manifest.CheckUnreached: model.PhaseRolling,
	} {
		run(t, string(result), 3, func(w *world) {
			broken := false
			w.failLogin("n2", result, func() bool { return broken })
			w.options.First = []string{"n2"}
			w.options.More = map[string]string{model.OptionFirst: "n2", model.OptionBake: "2m"}
			w.beginOnHosts(patchHosts)
			w.until(func() bool { return w.upgrade().Bake != nil })
			broken = true
			w.wait(5 * time.Minute)
			expect(w, "phase", w.upgrade().Phase, want)
			expect(w, "patched hosts", w.hostsOf("patch"), "n2")
			expect(w, "healthy", w.healthy("n2"), want != model.PhaseFailed)
			w.expectText("transcript", strings.Join(w.upgrade().Transcript, "\n"), "the login at n2 fails")
		})
	}
}

func TestClients_LostAfterPatch(t *testing.T) {
	inWorld(t, 3, func(w *world) {
		broken := false
		w.failLogin("n2", manifest.CheckRefused, func() bool { return broken })
		w.offer(breakable)
		w.host("n2").system.links = host.Links{Daemons: map[string]host.Link{"db": {Own: []string{"db"}}}}
		w.runOnHosts(patchHosts)
		broken = true
		w.wait(5 * time.Minute)
		expect(w, "logins of an idle host", w.host("n2").login.failed, 0)
		p, undo := w.proposing(model.HostRun{Patch: true, Undo: true, UndoOf: "u"})
		suspects := w.host("n1").current.agent.Patching.PresentSuspects(w.t.Context(), p, undo)
		expect(w, "suspects", strings.Join(system.NamesOf(suspects), " "), "db")
	})
}

// deafSuccessor makes n2 the leader, whose successor n1 serves no client.
func (w *world) deafSuccessor() {
	w.leaders = []string{"n2"}
	w.failLogin("n1", manifest.CheckFailed, forever)
}

func TestClients_PathAfterHandOver(t *testing.T) {
	const broken = "its clients were served before the hand-over to n1, but then at db on n1, the login at n1 fails (no); "
	run(t, "hands back", 3, func(w *world) {
		w.deafSuccessor()
		w.runOnHosts(patchHosts)
		w.expectRow("n2", model.StepFailed, broken+"n2 keeps the leadership")
		expect(w, "leader", w.leaders[0], "n2")
		expect(w, "n2 has stopped", slices.Contains(w.events("n2"), "stop"), false)
		expect(w, "blamed", len(cmp.Or(w.upgrade().Member("n2").Host.Blame, &model.Blame{}).Packages), 0)
	})
	run(t, "prefers another successor", 3, func(w *world) {
		w.deafSuccessor()
		w.enter("n2", false)
		w.wait(time.Minute)
		expect(w, "successors", len(w.host("n2").system.successors), 1)
	})
	run(t, "after a crash", 3, func(w *world) {
		w.deafSuccessor()
		w.beginOnHosts(patchHosts)
		w.until(func() bool { return w.leaders[0] == "n1" })
		w.host("n2").current.kill()
		w.host("n2").boot()
		w.finish()
		w.expectRow("n2", model.StepFailed, "n2 keeps the leadership")
	})
	run(t, "no longer follows", 3, func(w *world) {
		w.deafSuccessor()
		w.at("n2 hand-over@old", func() { w.host("n2").sick = true })
		w.runOnHosts(patchHosts)
		w.expectRow("n2", model.StepFailed, "n2 does not follow the new leader")
		expect(w, "leader", w.leaders[0], "n1")
	})
	run(t, "in a maintenance", 3, func(w *world) {
		w.deafSuccessor()
		w.enter("n2", true)
		w.wait(5 * time.Minute)
		w.expectMaintenance(model.MaintenanceEntering, "n2 keeps the leadership")
		expect(w, "hand-overs", w.hostsOf("hand-over@old"), "n2 n1")
		expect(w, "drains", w.hostsOf("drain@old"), "n2")
		w.expectStops("")
	})
}

func TestClients_NoSuccessorServes(t *testing.T) {
	inWorld(t, 3, func(w *world) {
		broken := true
		w.failLogin("n1", manifest.CheckRefused, func() bool { return broken })
		w.failLogin("n2", manifest.CheckRefused, func() bool { return broken })
		w.enter("n3", true)
		w.expectMaintenance(model.MaintenanceEntering, "n3 keeps the leadership; run `theseus host maintenance exit n3`")
		expect(w, "hand-overs", w.hostsOf("hand-over@old"), "")
		expect(w, "undrained", w.hostsOf("undrain@old"), "n3")
		expect(w, "refused logins", w.host("n1").login.failed, 1)

		broken = false
		w.must(fsm.OpMaintenanceExit, fsm.MaintenanceExit{Member: "n3"})
		w.wait(10 * time.Second)
		w.must(fsm.OpMaintenanceEnter, fsm.MaintenanceEnter{Maintenance: model.Maintenance{ID: "second", Member: "n3"}})
		w.expectMaintenance(model.MaintenanceEntered, "")
		expect(w, "hand-overs after the repair", w.hostsOf("hand-over@old"), "n3")
	})
}

func never() bool { return false }

// alterChecks gives db a recipe, whose reports on a host pass through alter.
func (w *world) alterChecks(name string, alter func(*manifest.CheckReport)) {
	w.failLogin(name, manifest.CheckFailed, never)
	w.host(name).login.alter = alter
}

func timedOut(r *manifest.CheckReport) { *r = manifest.CheckReport{Unknown: "timed out"} }

func oldHelper(r *manifest.CheckReport) {
	*r = manifest.CheckReport{Unknown: "too old", Unsupported: true}
}

func (w *world) warningsOf(name string) string {
	return strings.Join(w.upgrade().Member(name).Host.Warnings, "; ")
}

func TestClients_UnknownBeforeTurn(t *testing.T) {
	run(t, "as ever", 3, func(w *world) {
		w.alterChecks("n2", timedOut)
		w.runOnHosts(patchHosts)
		w.expectCompleted()
		w.expectText("warnings", w.warningsOf("n2"), "only its probe judges db, because no client check could run: timed out")
	})
	run(t, "for the first time", 3, func(w *world) {
		w.alterChecks("n2", nil)
		w.wait(time.Minute)
		w.alterChecks("n2", timedOut)
		w.runOnHosts(patchHosts)
		w.expectRow("n2", model.StepFailed, "the client checks of db no longer run: timed out")
		expect(w, "patched", slices.Contains(w.events("n2"), "patch"), false)
	})
}

func TestClients_UnknownAtSuccessor(t *testing.T) {
	enter := func(w *world, alter func(*manifest.CheckReport)) {
		w.leaders = []string{"n2"}
		w.alterChecks("n1", alter)
		w.enter("n2", false)
		w.wait(5 * time.Minute)
	}
	run(t, "timeout", 3, func(w *world) {
		enter(w, timedOut)
		w.expectMaintenance(model.MaintenanceEntering, "(timed out); n2 keeps the leadership")
	})
	run(t, "older release", 3, func(w *world) {
		enter(w, oldHelper)
		w.expectMaintenance(model.MaintenanceEntered, "could not try the clients' path at db on n1: too old")
	})
}

// makeBalancer makes db a balancer, which may also lead to itself.
func (w *world) makeBalancer() {
	for _, m := range w.members {
		m.recipe = "haproxy"
	}
	w.wait(time.Minute)
}

func TestClients_BalancerAfterHandOver(t *testing.T) {
	const old, next, other = "127.0.0.1:5432", "198.51.100.1:5432", "127.0.0.1:6379"
	for name, c := range map[string]struct {
		before, after string
		result        manifest.CheckResult
		fault         string
	}{
		"follows":            {old, next, manifest.CheckPassed, ""},
		"of another service": {other, other, manifest.CheckPassed, ""},
		"fails":              {old, next, manifest.CheckUnreached, "a query at front fails"},
		"stays":              {old, old, manifest.CheckPassed, "still sends its clients to n2"},
		"uses both":          {old, next + " " + old, manifest.CheckPassed, "still sends its clients to n2"},
	} {
		run(t, name, 3, func(w *world) {
			w.leaders = []string{"n2"}
			w.alterChecks("n2", func(r *manifest.CheckReport) {
				front := manifest.ClientCheck{Step: "a query", Target: "front", Result: manifest.CheckPassed, Servers: []string{c.before}}
				if w.leaders[0] != "n2" {
					front.Result = c.result
					front.Servers = strings.Fields(c.after)
				}
				r.Checks[0].Target = old
				r.Checks = append(r.Checks, front)
			})
			w.makeBalancer()
			w.enter("n2", false)
			w.wait(5 * time.Minute)
			if c.fault == "" {
				w.expectMaintenance(model.MaintenanceEntered, "")
				return
			}
			w.expectMaintenance(model.MaintenanceEntering, c.fault)
			expect(w, "leader", w.leaders[0], "n2")
		})
	}
}

func TestClients_AddressComesBack(t *testing.T) {
	for name, want := range map[string]string{"returns": "n2 keeps the virtual address", "stays": "the virtual address has not come back"} {
		run(t, name, 3, func(w *world) {
			n2 := w.host("n2")
			w.build.Commands = append(w.build.Commands, "rank")
			w.makeBalancer()
			n2.rank = 1
			n2.fails["drain"] = always
			w.at("n2 drain@old", func() { n2.rank = 0 })
			if name == "returns" {
				w.at("n3 drain@old", func() { n2.rank = 1 })
			}
			w.enter("n2", false)
			w.wait(5 * time.Minute)
			w.expectMaintenance(model.MaintenanceEntering, want)
			expect(w, "drains", len(strings.Fields(w.hostsOf("drain@old"))), 3)
			expect(w, "undrains", len(strings.Fields(w.hostsOf("undrain@old"))), 3)
			expect(w, "aside together", w.when("n1", "drain@old").Before(w.when("n3", "undrain@old")), true)
		})
	}
}

func TestClients_OnlyUndrainFails(t *testing.T) {
	inWorld(t, 3, func(w *world) {
		w.failLogin("n1", manifest.CheckFailed, forever)
		w.failLogin("n2", manifest.CheckFailed, forever)
		w.host("n3").fails["undrain"] = always
		w.enter("n3", false)
		w.wait(10 * time.Minute)
		w.expectMaintenance(model.MaintenanceEntering, "n3 keeps the leadership; the undrain has failed")
	})
}

func TestClients_LostAfterUndrain(t *testing.T) {
	inWorld(t, 3, func(w *world) {
		w.failLogin("n2", manifest.CheckFailed, w.between("n2", "undrain@old", ""))
		w.runOnHosts(patchHosts)
		w.wait(time.Minute)
		w.expectText("issues", strings.Join(w.picture.Members["n2"].Instance("db").Issues, ""), "stays drained")
	})
}

func TestClients_PlanOfUndo(t *testing.T) {
	for _, result := range manifest.CheckFailures {
		run(t, string(result), 3, func(w *world) {
			broken := false
			w.failLogin("n1", result, func() bool { return broken })
			w.runOnHosts(patchHosts)
			w.leaders = []string{"n1"}
			broken = true
			p, undo := w.proposing(model.HostRun{Patch: true, Undo: true, UndoOf: "u"})
			plan := w.host("n1").current.agent.Patching.PlanHosts(w.t.Context(), p, undo)
			w.wait(time.Minute)
			expect(w, "first host", plan.Hosts[0].Name, "n1")
			expect(w, "healthy", w.healthy("n1"), true)
		})
	}
}

func TestClients_CrashesInBake(t *testing.T) {
	for crashes, want := range map[int]model.Phase{1: model.PhaseRolling, 2: model.PhaseFailed} {
		run(t, string(want), 3, func(w *world) {
			last := "before the patch"
			w.alterChecks("n2", func(r *manifest.CheckReport) { r.Checks[0].LastCrash = last })
			w.options.First = []string{"n2"}
			w.options.More = map[string]string{model.OptionFirst: "n2", model.OptionBake: "1h"}
			w.beginOnHosts(patchHosts)
			w.until(func() bool { return w.upgrade().Bake != nil })
			for range crashes {
				last += "'"
				w.wait(11 * time.Minute)
			}
			expect(w, "phase", w.upgrade().Phase, want)
		})
	}
}

// listedFault returns the ClientFault of n2 in the list of services.
func (w *world) listedFault() string {
	all, err := w.host("n1").current.agent.Services.List(w.t.Context())
	if err != nil {
		w.t.Fatal(err)
	}
	expect(w, "healthy", all[0].Members[1].Healthy, true)
	return all[0].Members[1].ClientFault
}

func TestClients_BetweenRuns(t *testing.T) {
	for _, result := range manifest.CheckFailures {
		run(t, string(result), 3, func(w *world) {
			broken, n2 := false, w.host("n2")
			w.failLogin("n2", result, func() bool { return broken })
			w.wait(10 * time.Minute)
			expect(w, "logins of an idle host", n2.login.tries, 1)
			for range 5 {
				expect(w, "fault", w.listedFault(), "")
			}
			expect(w, "logins for five lists", n2.login.tries, 2)
			broken = true
			for range 9 {
				w.wait(time.Minute)
				w.expectText("fault", w.listedFault(), "the login at n2 fails")
			}
			if result == manifest.CheckRefused {
				expect(w, "refused logins", n2.login.failed, 2)
			}
			broken = false
			n2.pid += "'"
			w.wait(time.Minute)
			expect(w, "fault after a restart", w.listedFault(), "")
		})
	}
	run(t, "costly", 3, func(w *world) {
		n2 := w.host("n2")
		w.alterChecks("n2", func(r *manifest.CheckReport) { r.Checks[0].Costly = true })
		for range 3 {
			w.wait(2 * time.Minute)
			w.listedFault()
			n2.current.kill()
			n2.boot()
		}
		expect(w, "visits", n2.login.tries, 1)
	})
	run(t, "never worked", 3, func(w *world) {
		w.failLogin("n2", manifest.CheckRefused, forever)
		for range 3 {
			w.wait(11 * time.Minute)
			expect(w, "fault", w.listedFault(), "")
		}
		expect(w, "refused logins", w.host("n2").login.failed, 1)
	})
}
