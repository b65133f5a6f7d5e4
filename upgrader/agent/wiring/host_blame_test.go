package wiring_test

import (
	"cmp"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/theseusd/theseus/host"
	"github.com/theseusd/theseus/host/system"
	"github.com/theseusd/theseus/internal/lists"
	"github.com/theseusd/theseus/internal/os/unit"
	"github.com/theseusd/theseus/model"
)

// breakable has a daemon's package, a library, and a package without a link.
var breakable = []model.PackageChange{
	{Name: "db", From: "1", To: "2"}, {Name: "lib", From: "1", To: "2"}, {Name: "jq", From: "1", To: "2"},
}

// patchWithFaults makes db and sshd on n2 fail while the functions say so. Their argument holds the packages that have gone back.
func (w *world) patchWithFaults(links host.Links, db, sshd func(old map[string]bool) bool) *operatingSystem {
	w.offer(breakable)
	os := &w.host("n2").system
	os.keeps, os.links = true, links
	w.host("n2").alter = func(p *host.Probe) {
		if os.installed && db(os.reverted) {
			p.Reason = "refused"
		}
	}
	os.alter = func(*host.Needs) error {
		ill := os.installed && sshd(os.reverted)
		os.units = map[string]unit.Summary{ssh: {Duty: unit.Always, Well: !ill, Failed: ill, Description: "sshd has failed"}}
		return nil
	}
	return os
}

func (w *world) expectSuspects(blamed, reverted string) {
	w.t.Helper()
	work := w.upgrade().Member("n2").Host
	expect(w, "blamed", strings.Join(system.NamesOf(work.Blame.Packages), " "), blamed)
	expect(w, "reverted", strings.Join(cmp.Or(work.Undo, &model.HostUndo{}).Reverted, " "), reverted)
}

func whileNew(name string) func(map[string]bool) bool {
	return func(old map[string]bool) bool { return !old[name] }
}

func whileOld(name string) func(map[string]bool) bool {
	return func(old map[string]bool) bool { return old[name] }
}

var (
	neverIll, alwaysIll = whileOld(""), whileNew("")

	ownLinks    = host.Links{Daemons: map[string]host.Link{"db": {Own: []string{"db"}, Loaded: []string{"lib"}, Runs: true}, ssh: {}}}
	loadedLinks = host.Links{Daemons: map[string]host.Link{"db": {Loaded: []string{"lib"}}}}
)

func TestUndo_Rounds(t *testing.T) {
	for name, c := range map[string]struct {
		links                    host.Links
		db, sshd                 func(map[string]bool) bool
		result                   model.UndoResult
		blamed, reverted, reason string
	}{
		"own package":    {ownLinks, whileNew("db"), neverIll, model.Undone, "db", "db", "still updated: lib, jq"},
		"library":        {loadedLinks, whileNew("lib"), neverIll, model.Undone, "lib", "lib", "healthy again"},
		"old helper":     {host.Links{Unknown: "old"}, whileNew("jq"), neverIll, model.Undone, "db lib jq", "db lib jq", "healthy again"},
		"wrong suspect":  {ownLinks, whileNew("jq"), neverIll, model.Undone, "db lib jq", "db lib jq", "healthy again"},
		"second victim":  {ownLinks, whileNew("db"), whileNew("db"), model.Undone, "db", "db", "healthy again"},
		"healthy daemon": {ownLinks, whileOld("db"), whileNew("jq"), model.Undone, "lib jq", "lib jq", "still updated: db"},
		"last resort":    {ownLinks, neverIll, whileNew("db"), model.Undone, "db lib jq", "lib jq db", "healthy again"},
		"forward":        {ownLinks, whileOld("db"), alwaysIll, model.UndoFailed, "db lib jq", "lib jq", "with the old version: db"},
	} {
		for _, crashes := range []bool{false, true} {
			run(t, fmt.Sprint(name, ", crash ", crashes), 3, func(w *world) {
				w.patchWithFaults(c.links, c.db, c.sshd)
				if crashes {
					w.at("n2 reinstall", func() { w.host("n2").crash(time.Second) })
				}
				w.runOnHosts(patchHosts)
				w.expectUndo(c.result, c.reason)
				w.expectSuspects(c.blamed, c.reverted)
			})
		}
	}
}

func TestBlame_WithoutUndo(t *testing.T) {
	for blamed, sshd := range map[string]func(map[string]bool) bool{"db": neverIll, "db lib jq": alwaysIll} {
		run(t, blamed, 3, func(w *world) {
			w.patchWithFaults(ownLinks, alwaysIll, sshd).keeps = false
			w.runOnHosts(patchHosts)
			w.expectSuspects(blamed, "")
		})
	}
	run(t, "never installed", 3, func(w *world) {
		os := w.patchWithFaults(host.Links{Failed: []string{"jq"}}, neverIll, neverIll)
		os.keeps, os.installFails = false, "preinst"
		w.runOnHosts(patchHosts)
		w.expectSuspects("jq", "")
	})
}

func TestBlame_Stop(t *testing.T) {
	for at, blamed := range map[model.Step]string{model.StepLeaving: "db", model.StepProbation: ""} {
		run(t, string(at), 3, func(w *world) {
			os := w.patchWithFaults(ownLinks, neverIll, neverIll)
			w.host("n2").alter = func(p *host.Probe) {
				if os.installed && !os.undone && w.upgrade().Member("n2").Step == at {
					p.Reason, p.Down, p.StoppedByHand = "stopped", true, true
				}
			}
			w.runOnHosts(patchHosts)
			w.expectSuspects(blamed, blamed)
		})
	}
}

var undoHosts = model.HostRun{Patch: true, Undo: true, Reboot: model.RebootNever}

func TestUndoRun_GoesForward(t *testing.T) {
	inWorld(t, 3, func(w *world) {
		w.patchWithFaults(ownLinks, whileNew("db"), neverIll)
		w.runOnHosts(undoHosts)
		w.expectUndo(model.UndoFailed, "with the old version: db")
		w.expectRow("n2", model.StepFailed, "; the host is healthy again")
		expect(w, "packages", len(w.upgrade().Member("n2").Host.Packages), 2)
	})
}

func TestUndoRun_LostQuorum(t *testing.T) {
	for _, c := range []struct{ hosts, undone int }{{3, 3}, {5, 5}, {3, 2}} {
		hosts := c.hosts
		run(t, fmt.Sprint(c.undone, " of ", hosts), hosts, func(w *world) {
			w.leaders = nil
			broken := func(m *member) bool { return !m.system.installed || m.stopped }
			for _, m := range w.members {
				m.alter = func(p *host.Probe) {
					if broken(m) || len(lists.Without(w.members, broken)) <= hosts/2 {
						p.Reason = "no quorum"
					}
				}
			}
			for _, m := range w.members {
				go m.current.agent.WatchHost(m.current.life)
				synctest.Wait() // for its first look at the records, which the test writes without the lock
			}
			w.wait(time.Minute)
			w.options.Ignore = []string{model.IgnoreUnhealthy}
			order := undoHosts
			order.Only = []string{"n1", "n2", "n3", "n4", "n5"}[:c.undone]
			w.runOnHosts(order)
			w.expectCompleted()
			w.wait(time.Minute)
			expect(w, "undrains", len(strings.Fields(w.hostsOf("undrain@old"))), c.undone)
		})
	}
}

func TestPatch_Lineage(t *testing.T) {
	inWorld(t, 1, func(w *world) {
		order := patchHosts
		order.Continues = "first"
		w.runOnHosts(order)
		expect(w, "patch", w.host("n1").system.lineage.Patch, "first")
	})
}
