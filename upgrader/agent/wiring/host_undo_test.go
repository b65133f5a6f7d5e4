package wiring_test

import (
	"context"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/theseusd/theseus/host"
	"github.com/theseusd/theseus/host/system"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/patch"
)

func (s fakeSystem) KeepAs(_ context.Context, _ string, l host.Lineage) error {
	defer s.lock()()
	s.system.lineage = l
	return nil
}

func (s fakeSystem) Links(context.Context, string, []string) (host.Links, error) {
	defer s.lock()()
	return s.system.links, s.errs["Links"]
}

func (s fakeSystem) FreezeRound(_ context.Context, _ string, _ []string, r host.Round) (host.Frozen, error) {
	defer s.lock()()
	os := &s.system
	if os.undoRefused != "" {
		return host.Frozen{}, host.Refused("%s", os.undoRefused)
	}
	all := patch.Undoable(model.HostWork{Packages: os.changes(), Undo: &model.HostUndo{Stays: os.stays}})
	os.undone = false
	os.round = slices.DeleteFunc(all, func(one model.PackageChange) bool {
		if chosen := slices.Concat(r.Only, r.Forward); len(chosen) > 0 {
			return !slices.Contains(chosen, one.Name)
		}
		return os.reverted[one.Name] || slices.Contains(r.Spare, one.Name)
	})
	return host.Frozen{Packages: os.round}, nil
}

func (s fakeSystem) reinstall() (_ system.Progress, err error) {
	if !s.system.undone {
		s.system.undone = s.system.undoFails == ""
		s.sick = false
		if s.system.reverted == nil {
			s.system.reverted = map[string]bool{}
		}
		for _, one := range s.system.round {
			s.system.reverted[one.Name] = !s.system.reverted[one.Name]
		}
		err = s.note("reinstall")
	}
	return system.Progress{Done: true, Failure: s.system.undoFails}, err
}

// badUpdate makes the patch break db on n2, and its undo cure that.
func (w *world) badUpdate() *operatingSystem {
	n2 := w.host("n2")
	n2.system.keeps = true
	w.at("n2 patch", func() { n2.sick = true })
	return &n2.system
}

func (w *world) expectUndo(result model.UndoResult, reason string) {
	w.t.Helper()
	w.expectRow("n2", model.StepFailed, reason)
	expect(w, "result", patch.UndoResult(w.upgrade().Member("n2").Host), result)
	if row := w.upgrade().Member("n2"); result != "" && (row.Host.Failure == "" || !strings.HasPrefix(row.Reason, row.Host.Failure)) {
		w.t.Errorf("the undo has the cause %q, and the turn %q", row.Host.Failure, row.Reason)
	}
	expect(w, "patched hosts", w.hostsOf("patch"), "n2")
}

func TestUndo_Results(t *testing.T) {
	for name, c := range map[string]struct {
		arrange       func(*world, *operatingSystem)
		result        model.UndoResult
		reason, story string
	}{
		"cured": {func(*world, *operatingSystem) {}, model.Undone,
			"libc6 1 -> 2; old versions reinstalled: libc6 1; the host is healthy again",
			"stop patch start drain@old stop reinstall start undrain@old [failed]"},
		"unexpected victim": {func(_ *world, os *operatingSystem) { os.harmless = true }, model.Undone,
			"healthy again", "patch drain@old stop reinstall start undrain@old [failed]"},
		"not cured": {func(w *world, _ *operatingSystem) { w.at("n2 reinstall", func() { w.host("n2").sick = true }) }, model.UndoFailed,
			"the undo has failed: after", "stop patch start drain@old stop reinstall start [failed]"},
		"dpkg fails": {func(_ *world, os *operatingSystem) { os.undoFails = "prerm" }, model.UndoFailed,
			"refused; the undo has failed: prerm", "stop patch start drain@old stop reinstall start [failed]"},
		"refused": {func(_ *world, os *operatingSystem) { os.undoRefused = "no fit" }, "",
			"no package was undone: no fit", "stop patch start [failed]"},
		"all stays": {func(_ *world, os *operatingSystem) {
			os.stays = []model.Staying{{Packages: []string{"libc6"}, Why: "why"}}
		}, "",
			"no undo of libc6 (why)", "stop patch start [failed]"},
	} {
		run(t, name, 3, func(w *world) {
			c.arrange(w, w.badUpdate())
			w.runOnHosts(patchHosts)
			w.expectUndo(c.result, c.reason)
			w.expectStory("n2", c.story)
		})
	}
}

func TestUndo_Gate(t *testing.T) {
	run(t, "a broken instance does not wait for its peers", 3, func(w *world) {
		w.badUpdate()
		w.at("n2 start", func() { w.host("n1").sick = true })
		w.runOnHosts(patchHosts)
		w.expectUndo(model.Undone, "healthy again")
	})
	run(t, "a healthy instance does", 3, func(w *world) {
		w.host("n2").system.keeps = true
		w.host("n2").fails["undrain"] = always
		w.at("n2 start", func() { w.host("n1").sick = true })
		w.runOnHosts(patchHosts)
		w.expectUndo("", "no package was undone: db is not healthy on n1")
		w.expectStops("n2")
	})
}

func TestUndo_WayBackRenewed(t *testing.T) {
	inWorld(t, 3, func(w *world) {
		n1 := &w.host("n1").system
		n1.keeps = true
		w.at("n2 patch", func() { n1.outdated = true })
		w.at("n1 stop", func() { expect(w, "outdated at the stop", n1.outdated, false) })
		w.runOnHosts(patchHosts)
		w.expectCompleted()
	})
}

// Like an older root helper, the fake refuses a plan that has a withheld version.
func TestPlanHosts_AfterUndo(t *testing.T) {
	for name, c := range map[string]struct {
		n2, others []model.PackageChange
		suspect    string
		findings   int
	}{
		"same versions":           {twoUpdates, twoUpdates, "libc6", 3},
		"cure of the suspect":     {laterLibc, laterLibc, "libc6", 0},
		"no link":                 {laterLibc, laterLibc, "", 3},
		"others lack the package": {laterLibc, twoUpdates[1:], "libc6", 0},
		"and it has no cure":      {twoUpdates, twoUpdates[1:], "libc6", 1},
	} {
		run(t, name, 3, func(w *world) {
			w.offer(twoUpdates)
			w.badUpdate().links.Daemons = map[string]host.Link{"db": {Loaded: []string{c.suspect}}}
			w.runOnHosts(patchHosts)
			w.wait(time.Minute)
			w.offer(c.others)
			w.host("n2").system.updates = c.n2
			expect(w, "findings", len(w.planFindings()), c.findings)
		})
	}
}
