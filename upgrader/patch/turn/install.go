package turn

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/theseusd/theseus/host/system"
	"github.com/theseusd/theseus/internal/os/sleep"
	"github.com/theseusd/theseus/internal/testrig/crash"
	"github.com/theseusd/theseus/internal/text/timetext"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/upgrader/agent"
	"github.com/theseusd/theseus/upgrader/agent/local"
	"github.com/theseusd/theseus/upgrader/agent/step"
)

// install stops or shields the services that the patch affects, and waits for the package manager without a time limit.
// Killing a package manager leaves half-installed packages, which is worse than any wait. It runs in a unit of its own,
// so a process that resumes the turn may find it running, and must then not stop anything again.
func (t *turn) install(ctx context.Context) error {
	out := agent.Scope{Services: t.affected()}
	t.late = t.lateServices()
	if !t.needs.Installing {
		if err := t.declareLineage(ctx); err != nil {
			return err
		}
		if err := t.shutDown(ctx, out, model.HostInstalling, t.installNote()); err != nil {
			return err
		}
		if err := t.shield(ctx, t.late); err != nil {
			return err
		}
		if err := t.holdDeferred(ctx); err != nil {
			return err
		}
	}
	// Saved once, before the installation: a later difference shows that a maintainer script has restarted the service.
	if t.Journal.Invocations == nil {
		t.Journal.Invocations = t.needs.Invocations
		if err := t.Save(); err != nil {
			return err
		}
	}
	if err := t.settleUpdates(ctx); err != nil {
		return err
	}
	// While another program holds the lock, it may start a service, or change the packages that the plan and the undo rest on.
	err := t.awaitInstallation(ctx, func() error {
		if err := t.stayDown(ctx, out, model.HostInstalling); err != nil {
			return err
		}
		if err := t.confirmWayBack(ctx); err != nil {
			return err
		}
		return t.settleUpdates(ctx)
	})
	// A maintainer script may fail only because the shield has kept its service running. So try once more without it.
	if errors.As(err, new(shieldedFailure)) && !t.Journal.Shield.Failed {
		return t.installUnshielded(ctx)
	}
	return err
}

func (t *turn) installNote() string {
	note := "installs " + model.Counted(len(t.work.Packages), "package")
	switch {
	case t.Journal.Shield.Failed:
		return note + " again with its services stopped, because the first attempt has failed"
	case len(t.late) > 0:
		return note + ", and keeps " + strings.Join(t.late, ", ") + " running"
	}
	return note
}

// awaitInstallation starts the package manager, and waits for its end. It calls delayed while a lock keeps it from starting.
func (t *turn) awaitInstallation(ctx context.Context, delayed func() error) error {
	defer t.SetWaiting("")
	for began, done := time.Now(), false; !done; {
		var progress system.Progress
		asked := time.Now()
		err := crash.Point("host-install", func() (err error) {
			progress, err = t.System.Patch(ctx, t.installation())
			return step.FinalIfRefused(err)
		})
		switch done = progress.Done; {
		case err == nil && progress.Shielded:
			return shieldedFailure{step.Failure(progress.Failure)}
		case err != nil || done:
			if err = cmp.Or(err, step.FailureOf(progress.Failure)); err != nil {
				return err
			}
		case progress.Waits != "" && time.Since(began) > t.Options.Deadline:
			return step.Failure(fmt.Sprintf("the installation could not begin within %s: %s", timetext.Span(t.Options.Deadline), progress.Waits))
		case progress.Waits != "":
			t.Announce(t.Self.Name + ": " + progress.Waits)
		case time.Since(began) > t.Options.Deadline:
			t.Announce(fmt.Sprintf("the package manager on %s has run for more than %s, and is never killed: "+
				"see `systemctl status theseus-patch` there", t.Self.Name, timetext.Span(t.Options.Deadline)))
		default:
			t.Announce("")
		}
		pause := min(max(time.Since(began)/10, t.Poll/10), t.Poll) - time.Since(asked) // the host may have waited itself
		if !done && !sleep.For(ctx, pause) {
			return ctx.Err()
		}
		if !done && progress.Waits != "" {
			if err := delayed(); err != nil {
				return err
			}
		}
	}
	return t.look(ctx)
}

// noteUnplanned records the services that the installation has restarted or stopped by itself. No plan can foresee
// every maintainer script, so the first host shows the later ones what they must drain and stop.
func (t *turn) noteUnplanned(ctx context.Context) error {
	var found []string
	for _, service := range t.needs.Services {
		before := t.Journal.Invocations[service]
		if before != "" && before != t.needs.Invocations[service] && !slices.Contains(t.Journal.Restarted, service) {
			found = append(found, service)
		}
	}
	if len(found) == 0 {
		return nil
	}
	warning := "the installation restarted " + strings.Join(found, ", ") + " unasked"
	if len(without(found, t.Journal.Shield.Services)) == 0 {
		warning = strings.Join(found, ", ") + " died during the installation: if that recurs, set stop-early in the manifest"
	}
	t.work.Unplanned = local.AppendMissing(t.work.Unplanned, found...)
	t.work.Warnings = local.AppendMissing(t.work.Warnings, warning)
	if err := t.record(ctx, model.HostInstalling, warning); err != nil {
		return err
	}
	t.Journal.Restarted = append(t.Journal.Restarted, found...)
	t.Journal.Started = local.AppendMissing(t.Journal.Started, found...)
	return t.Save()
}
