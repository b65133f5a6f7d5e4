package wiring_test

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/netip"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/theseusd/theseus/host"
	"github.com/theseusd/theseus/host/condition"
	"github.com/theseusd/theseus/host/system"
	"github.com/theseusd/theseus/internal/os/unit"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/manifest"
	"github.com/theseusd/theseus/model/patch"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/rollout"
)

// operatingSystem is a host with one update, of libc6. It outlives the processes of its member.
type operatingSystem struct {
	boot        int
	installed   bool
	needsReboot bool
	successors  []netip.Addr // of the last hand-over
	done        int          // of the successors
	refreshes   int
	fixes       []model.Fixes

	ownTestFails func() bool // nil if host.yaml has no healthy command

	updates       []model.PackageChange // if set, offered instead of the libc6 update
	leftOut       []string              // the updates that a freeze leaves out
	harmless      bool                  // the update does not affect db
	asksForReboot bool                  // the update asks for a reboot once it is installed
	installTakes  time.Duration
	installEnds   time.Time
	installFails  string

	late, shielded bool // db may run during the installation; it has a shield
	needsStop      bool // a script fails under a shield
	postponed      []string

	keeps, outdated        bool // it has a way back; that must be renewed
	stays                  []model.Staying
	undone                 bool
	undoRefused, undoFails string
	links                  host.Links
	lineage                host.Lineage
	round                  []model.PackageChange // of the undo
	reverted               map[string]bool

	units       map[string]unit.Summary // the other units
	mounts      map[string]condition.Mount
	dbUnit      string
	badFstab    []string
	network     condition.Parts
	stops       map[string]unit.Cause
	staleSSH    bool // ssh.service runs old code
	statusTakes atomic.Int64
	held        bool // db cannot start

	holds             func() bool // it has the floating address; nil stands for a root helper that does not record that
	ignore            []string
	askedForAddresses int

	found             []model.Finding
	atBoot            []model.Finding // found only for a reboot
	locked, inhibited string
	ignoresReboot     bool
	bootsOldKernel    bool
	loader            fakeLoader
	alter             func(*host.Needs) error // if set, modifies each answer
}

const ssh = "ssh.service"

var libc = []model.PackageChange{{Name: "libc6", From: "1", To: "2"}}

func (os *operatingSystem) changes() []model.PackageChange {
	if os.updates != nil {
		return os.updates
	}
	return libc
}

// fakeSystem is one process's access to an operatingSystem.
type fakeSystem struct{ fakeHost }

func (fakeSystem) Enabled() bool { return true }

func (fakeSystem) Review(context.Context, string) (host.Review, error) { return host.Review{}, nil }

func (s fakeSystem) KeepNote(_ context.Context, note []byte) error {
	defer s.lock()()
	s.rootNote = note
	return nil
}

func (s fakeSystem) Note(context.Context) ([]byte, error) {
	defer s.lock()()
	return s.rootNote, nil
}

func (h fakeSystem) StrayManifests() []string {
	defer h.lock()()
	return h.strays
}

func (s fakeSystem) Status(context.Context) (model.HostStatus, error) {
	time.Sleep(time.Duration(s.system.statusTakes.Load()))
	defer s.lock()()
	status := model.HostStatus{Enabled: true, NeedsReboot: model.NeedNo, Installed: map[string]string{}}
	for _, one := range slices.Concat(libc, s.system.updates) {
		if s.system.installed {
			status.Installed[one.Name] = one.To
		} else if one.From != "" {
			status.Installed[one.Name] = one.From
		}
	}
	if !s.system.installed {
		status.Updates, status.SecurityUpdates = 1, 1
	}
	status.FloatingAddresses = condition.Condition{Additional: s.system.additional(), Ignore: s.system.ignore}.MovableAddresses()
	return status, s.errs["Status"]
}

func (s fakeSystem) Refresh(context.Context) (bool, error) {
	defer s.lock()()
	s.system.refreshes++
	return false, nil
}

func (s fakeSystem) Check(_ context.Context, order model.HostRun) ([]model.Finding, error) {
	defer s.lock()()
	if order.Reboot == model.RebootAlways {
		return slices.Concat(s.system.found, s.system.atBoot), s.errs["Check"]
	}
	return slices.Clone(s.system.found), s.errs["Check"]
}

func (s fakeSystem) Condition(context.Context) (condition.Condition, error) {
	defer s.lock()()
	return condition.Condition{Units: maps.Clone(s.system.units), Mounts: s.system.mounts, BootID: fmt.Sprint(s.system.boot),
		Network: condition.Network{Parts: maps.Clone(s.system.network)}, Stops: maps.Clone(s.system.stops),
		Additional: s.system.additional(), Ignore: s.system.ignore,
		Managed: []string{s.system.dbUnit}, BadFstab: s.system.badFstab, Unhealthy: cmp.Or(s.system.loader.harm(), s.ownTest().Failure)}, nil
}

func (s fakeSystem) OwnTest(context.Context) (host.OwnTest, error) {
	defer s.lock()()
	return s.ownTest(), nil
}

func (s fakeSystem) ownTest() host.OwnTest {
	switch {
	case s.system.ownTestFails == nil:
		return host.OwnTest{}
	case s.system.ownTestFails():
		return host.OwnTest{Failure: "psql has failed"}
	}
	return host.OwnTest{Passed: true}
}

func (s fakeSystem) RestartOthers(context.Context) (host.Result, error) {
	defer s.lock()()
	s.system.staleSSH = false
	return host.Result{}, s.note("restart-others")
}

func (s fakeSystem) Hold(context.Context, string) error {
	defer s.lock()()
	s.system.held = true
	return nil
}

func (s fakeSystem) FreezeDebs(ctx context.Context, run string, keep []string, _ io.ReaderAt, _ int64, _ []model.KeyList) (host.Frozen, error) {
	n, err := s.Needs(ctx, run)
	defer s.lock()()
	return host.Frozen{Run: run, Packages: s.system.changes(), Needs: n}, cmp.Or(err, s.note("debs"), s.errs["FreezeDebs"])
}

func (s fakeSystem) Freeze(ctx context.Context, run string, keep []string, _ model.HostRun) (host.Frozen, error) {
	n, err := s.Needs(ctx, cmp.Or(run, "dry run"))
	defer s.lock()()
	s.system.outdated = false
	if run != "" && !slices.Contains(keep, run) {
		s.t.Errorf("the open patch %s is not among %v", run, keep)
	}
	f := host.Frozen{Run: run, Fixes: s.system.fixes, Packages: s.system.changes(), LeftOut: s.system.leftOut, Needs: n}
	return f, cmp.Or(err, s.note("download"), s.errs["Freeze"])
}

func (s fakeSystem) Needs(_ context.Context, run string) (n host.Needs, err error) {
	defer s.lock()()
	os := &s.system
	n = host.Needs{Boot: model.Boot{ID: fmt.Sprint("boot", os.boot)}, Reboot: model.NeedNo, Services: []string{"db"},
		Pending: run != "" && !os.installed, Locked: os.locked, Inhibited: os.inhibited}
	if os.keeps && run != "" {
		n.WayBack = &host.WayBack{Stays: os.stays, Outdated: os.outdated, Begun: os.installEnds}
	}
	if strings.HasSuffix(run, host.UndoSuffix) {
		n.Pending = !os.undone
	}
	if n.Pending && !os.harmless {
		n.Restart = n.Services
	}
	if n.Pending && os.late {
		n.Late = n.Services
	}
	if run != "" && !n.Pending {
		n.Postponed = os.postponed
		n.Changed = os.changes()
		if strings.HasSuffix(run, host.UndoSuffix) {
			n.Changed = os.round
		}
	}
	if os.needsReboot {
		n.Reboot, n.RebootReason = model.NeedYes, "kernel 6.2"
	}
	if !s.stopped {
		n.Invocations = map[string]string{"db": s.pid}
	}
	if os.staleSSH {
		n.Others = host.Others{Stale: map[string]string{ssh: "/lib/libc.so.6"}, Restart: []string{ssh}}
	}
	os.loader.describe(&n)
	if os.alter != nil {
		err = os.alter(&n)
	}
	return n, err
}

func (s fakeSystem) Patch(_ context.Context, run string) (system.Progress, error) {
	defer s.lock()()
	os := &s.system
	if os.locked != "" {
		return system.Progress{Waits: os.locked}, nil
	}
	if strings.HasSuffix(run, host.UndoSuffix) {
		return s.reinstall()
	}
	if os.installEnds.IsZero() {
		os.installEnds = time.Now().Add(os.installTakes)
		if err := s.note("patch"); err != nil {
			return system.Progress{}, err
		}
	}
	if time.Now().Before(os.installEnds) {
		return system.Progress{}, nil
	}
	if os.shielded && (os.needsStop || os.installFails != "") {
		return system.Progress{Done: true, Failure: "refused", Shielded: true}, nil
	}
	os.installed, os.needsReboot = os.installFails == "", os.needsReboot || os.asksForReboot
	return system.Progress{Done: true, Failure: os.installFails}, nil
}

func (s fakeSystem) Reboot(context.Context, string) (host.Result, error) {
	defer s.lock()()
	os := &s.system
	if os.inhibited != "" {
		return host.Result{}, model.Problemf(model.Conflict, "%s", os.inhibited)
	}
	if err := s.note("reboot"); err != nil || os.ignoresReboot {
		return host.Result{}, err
	}
	os.boot++
	os.loader.start()
	os.needsReboot = os.bootsOldKernel
	s.crash(5 * time.Second)
	return host.Result{}, nil
}

func (s fakeSystem) Stop(context.Context, string) (host.Result, error) {
	return host.Result{}, s.setStopped(true, "stop")
}

func (s fakeSystem) Start(context.Context, string) (host.Result, error) {
	return host.Result{}, s.setStopped(false, "start")
}

func (s fakeSystem) setStopped(to bool, event string) error {
	defer s.lock()()
	if s.stopped == to || s.life.Err() != nil {
		return s.life.Err()
	}
	s.stopped = to
	return s.note(event)
}

func (s fakeSystem) HandOver(ctx context.Context, service, image string, to host.Successors) (host.Result, error) {
	unlock := s.lock()
	s.system.successors, s.system.done = to.Addresses, to.Done
	unlock()
	return s.Run(ctx, service, image, manifest.HandOver)
}

// follower is the cluster of a member that has no leadership to hand over.
type follower struct{ *process }

func (follower) Leading() bool { return false }

func (p *process) quorum(context.Context, ledger.Picture) error {
	defer p.lock()()
	if p.result("quorum").Failure != "" {
		return errors.New("a voter lags")
	}
	return nil
}

var (
	patchHosts  = model.HostRun{Patch: true, Reboot: model.RebootIfNeeded}
	rebootHosts = model.HostRun{Reboot: model.RebootAlways}
)

func (w *world) stagedOnHosts(order model.HostRun) model.Upgrade {
	up := model.Upgrade{ID: "u", By: "admin", Phase: model.PhaseStaged, Archive: model.Archive{Digest: "d", Hosts: &order}, Options: w.options}
	up.Members = rollout.HostRows(&up, w.picture.Members, w.options.Exclude, ledger.Stamp())
	return up
}

// beginOnHosts starts a patch or a reboot.
func (w *world) beginOnHosts(order model.HostRun) {
	up := w.stagedOnHosts(order)
	if order.Offline {
		w.must(fsm.OpStageAnnounce, fsm.StageAnnounce{Staging: model.Staging{ID: "debs", Archive: up.Archive}})
		w.must(fsm.OpStageCommit, fsm.StageCommit{ID: "debs", Upgrade: model.Upgrade{ID: "debs", Archive: up.Archive, Phase: model.PhaseStaged}})
	}
	w.must(fsm.OpHostsStart, fsm.HostsStart{Upgrade: up})
}

func (w *world) runOnHosts(order model.HostRun) {
	w.t.Helper()
	w.beginOnHosts(order)
	w.finish()
}

// Withhold answers like a root helper that cannot leave a version out.
func (fakeSystem) Withhold(_ context.Context, _ string, list []model.PackageVersion, planned []model.PackageChange) error {
	if names := patch.WithheldAmong(planned, list, nil); len(names) > 0 {
		return model.Problemf(model.Refused, "the update of %s is withheld", strings.Join(names, ", "))
	}
	return nil
}
