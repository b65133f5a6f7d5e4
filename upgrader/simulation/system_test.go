package simulation

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/theseusd/theseus/host"
	"github.com/theseusd/theseus/host/boot"
	"github.com/theseusd/theseus/host/condition"
	"github.com/theseusd/theseus/host/system"
	"github.com/theseusd/theseus/internal/lists"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/manifest"
	"github.com/theseusd/theseus/model/patch"
)

// fakeSystem is the host.System of a machine. An installation outlasts the daemon.
type fakeSystem struct{ fakeHost }

var errInstalling = model.Problemf(model.Conflict, "the package manager is running")

func (fakeSystem) StrayManifests() []string { return nil }
func (fakeSystem) Enabled() bool            { return true }
func (s fakeSystem) Status(context.Context) (model.HostStatus, error) {
	defer s.w.lock()()
	return model.HostStatus{Enabled: s.m.installed != nil, Installed: maps.Clone(s.m.installed)}, nil
}

func (fakeSystem) Check(context.Context, model.HostRun) ([]model.Finding, error) { return nil, nil }

// The simulated hosts have only their services.
func (fakeSystem) OwnTest(context.Context) (host.OwnTest, error) { return host.OwnTest{}, nil }

func (fakeSystem) Condition(context.Context) (condition.Condition, error) {
	return condition.Condition{}, nil
}

func (fakeSystem) Review(context.Context, string) (host.Review, error) { return host.Review{}, nil }

func (s fakeSystem) KeepNote(_ context.Context, note []byte) error {
	defer s.w.lock()()
	s.m.note = note
	return nil
}

func (s fakeSystem) Note(context.Context) ([]byte, error) {
	defer s.w.lock()()
	return s.m.note, nil
}

func (fakeSystem) AwaitsContact() bool { return false }

func (fakeSystem) Trial(context.Context, boot.Step) (host.Result, error) { return host.Result{}, nil }

func (fakeSystem) RestartOthers(context.Context) (host.Result, error) { return host.Result{}, nil }

func (fakeSystem) Refresh(context.Context) (bool, error) { return false, nil }

// Hold has no effect, as for a service without a unit.
func (fakeSystem) Hold(context.Context, string) error { return nil }

// onMachine calls do under the world's lock.
func (s fakeSystem) onMachine(ctx context.Context, do func(*member) error) error {
	if err := s.pause(ctx, laneSystem); err != nil {
		return err
	}
	defer s.w.lock()()
	return do(s.m)
}

func (s fakeSystem) Freeze(ctx context.Context, run string, keep []string, order model.HostRun) (f host.Frozen, err error) {
	err = s.onMachine(ctx, func(m *member) error {
		switch {
		case s.w.hasFlaw(m, failsCheck):
			return model.Problemf(model.Refused, "the download failed")
		case run == "":
			f = host.Frozen{Packages: m.newPatch("").changes(), Needs: s.needs(simulationPatch{packages: m.pending})}
			if m.superseded {
				f.Packages[0].To = "3"
			}
			return nil
		case m.patch.run == run:
		case !m.patch.ends.IsZero():
			return errInstalling
		case order.Undo:
			m.use(simulationPatch{run: run, packages: m.back.packages, undo: true})
		default:
			m.use(m.newPatch(run))
		}
		f = host.Frozen{Run: run, Packages: m.patch.changes(), Needs: s.needs(m.patch)}
		return nil
	})
	return f, err
}

func (s fakeSystem) Needs(ctx context.Context, run string) (n host.Needs, err error) {
	err = s.onMachine(ctx, func(m *member) error {
		switch run {
		case "":
			n = s.needs(simulationPatch{})
		case m.patchOf(run).run:
			if m.patch.ends.IsZero() {
				m.use(m.patchOf(run))
			}
			n = s.needs(m.patchOf(run))
		default:
			s.w.fail("%s asks about a patch that it has not frozen", m.id)
		}
		return nil
	})
	return n, err
}

func (s fakeSystem) needs(p simulationPatch) host.Needs {
	m, pending := s.m, p.toInstall()
	n := host.Needs{Boot: m.boot(), Reboot: model.NeedNo, Replaced: map[string]string{},
		Pending: len(pending) > 0, Installing: !p.ends.IsZero(), WayBack: s.w.wayBackOf(m, p)}
	if m.needsReboot || slices.Contains(pending, kernel) {
		n.Reboot, n.RebootReason = model.NeedYes, "a new kernel"
	}
	if p.done {
		n.Changed = p.changes()
	}
	if time.Now().Before(m.locked) {
		n.Locked = "apt holds the lock"
	}
	if time.Now().Before(m.inhibited) {
		n.Inhibited = "a backup inhibits the shutdown"
	}
	for _, in := range slices.Backward(m.instances) {
		name := s.w.services[in.service].Name
		if n.Services = append(n.Services, name); mustRestart(pending, in) {
			n.Restart = append(n.Restart, name)
		}
		if in.replaced {
			n.Replaced[name] = "/lib/" + name
		}
	}
	return n
}

func (s fakeSystem) Patch(ctx context.Context, run string) (progress system.Progress, err error) {
	err = s.onMachine(ctx, func(m *member) error {
		m.use(m.patchOf(run))
		switch p := &m.patch; {
		case p.failed:
			progress = system.Progress{Done: true, Failure: "dpkg failed"}
		case len(p.toInstall()) == 0:
			progress.Done = true
		case !p.ends.IsZero():
		case time.Now().Before(m.locked):
			progress.Waits = "apt holds the lock"
		default:
			s.w.note(m.id, "host install")
			s.w.checkInstall(m)
			m.keep(*p)
			p.ends = time.Now().Add(installTime)
			if len(m.instances) > 0 && slices.Contains(p.packages, eager) {
				m.instances[0].stopped = false
				s.w.start(m.instances[0], 0)
			}
		}
		return nil
	})
	return progress, err
}

func (s fakeSystem) Reboot(ctx context.Context, boot string) (host.Result, error) {
	return host.Result{}, s.onMachine(ctx, func(m *member) error {
		switch n := s.needs(m.patch); {
		case boot != n.Boot.ID, !m.shutsDown.IsZero(), s.w.hasFlaw(m, ignoresReboot):
		case n.Installing, n.Locked+n.Inhibited != "":
			return model.Problemf(model.Conflict, "a process delays the reboot")
		default:
			s.w.note(m.id, "host reboot")
			s.w.checkReboot(m)
			m.shutsDown = time.Now().Add(shutdownTime)
		}
		return nil
	})
}

func (s fakeSystem) Stop(ctx context.Context, service string) (host.Result, error) {
	err := s.with(ctx, service, func(in *instance) {
		if !in.stopped {
			s.w.note(s.m.id, "host stop", service)
			s.w.checkStop(in)
			in.stopped, in.replaced = true, false
		}
	})
	sleep(s.ctx, tick+10*time.Millisecond)
	return host.Result{}, err
}

func (s fakeSystem) Start(ctx context.Context, service string) (host.Result, error) {
	var refusal error
	err := s.with(ctx, service, func(in *instance) {
		switch {
		case !in.stopped:
		case !s.m.patch.ends.IsZero():
			refusal = errInstalling
		default:
			s.w.note(s.m.id, "host start", service)
			s.w.checkStart(in)
			in.stopped = false
			s.w.start(in, 0)
		}
	})
	return host.Result{}, cmp.Or(err, refusal)
}

func (s fakeSystem) HandOver(ctx context.Context, service, image string, _ host.Successors) (host.Result, error) {
	return s.Run(ctx, service, image, manifest.HandOver)
}

// Withhold answers like a root helper that cannot leave a version out, except in the turns of an estate.
func (s fakeSystem) Withhold(_ context.Context, run string, list []model.PackageVersion, planned []model.PackageChange) error {
	defer s.w.lock()()
	names := patch.WithheldAmong(planned, list, nil)
	if p := &s.m.patch; s.w.budget > 0 && s.w.holds(s.m) && p.run == run {
		p.packages = lists.Without(p.packages, func(name string) bool { return slices.Contains(names, name) })
		return nil
	}
	if len(names) > 0 {
		return model.Problemf(model.Refused, "the update of %s is withheld", strings.Join(names, ", "))
	}
	return nil
}
