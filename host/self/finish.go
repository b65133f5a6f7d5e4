package self

import (
	"context"
	"fmt"
	"log/slog"
	"path/filepath"
	"slices"
	"time"

	"github.com/theseusd/theseus/host"
	"github.com/theseusd/theseus/host/disk"
	"github.com/theseusd/theseus/host/pkgmgr"
	"github.com/theseusd/theseus/host/rootcall"
	"github.com/theseusd/theseus/host/tree"
	"github.com/theseusd/theseus/internal/os/durable"
	"github.com/theseusd/theseus/internal/os/sleep"
	"github.com/theseusd/theseus/model/release"
)

const (
	lockLimit         = 10 * time.Minute
	afterInstallLimit = time.Hour // for the steps after the package manager, which has no limit
)

// Finish carries out the plan, and may be repeated after a crash. It records a failure in the plan, and returns an error only
// if it should run again. The end of ctx interrupts only the wait for the package manager's lock.
func (h Helper) Finish(ctx context.Context, log *slog.Logger) error {
	if err := disk.CheckProtected(h.Root, h.file(planFile)); err != nil {
		return err
	}
	plan, err := ReadPlan(h.Root)
	if err != nil {
		return err
	}
	if plan.Version != "" && plan.Failure == "" {
		failure := awaitLocks(ctx, plan, log)
		if ctx.Err() != nil {
			return ctx.Err()
		}
		if failure == nil {
			failure = h.install(context.WithoutCancel(ctx), plan, log)
		}
		if err := h.record(plan, failure, log); err != nil {
			return err
		}
	}
	if err := h.removeUnit(context.WithoutCancel(ctx)); err != nil {
		return err
	}
	return h.tidy()
}

func (h Helper) record(plan Plan, failure error, log *slog.Logger) error {
	if failure == nil {
		return durable.Remove(h.file(planFile))
	}
	log.Error("the installation has failed", "version", plan.Version, "error", failure)
	plan.Failure = failure.Error()
	return disk.WriteJSON(h.file(planFile), plan)
}

func awaitLocks(ctx context.Context, plan Plan, log *slog.Logger) error {
	m, packaged := managers[plan.Manager]
	if !packaged {
		return nil
	}
	err := m.checkLocks()
	if err != nil {
		log.Info("waiting for the package manager", "limit", lockLimit, "reason", err)
	}
	for end := time.Now().Add(lockLimit); err != nil && time.Now().Before(end) && sleep.For(ctx, time.Second); {
		err = m.checkLocks()
	}
	return err
}

func (h Helper) install(ctx context.Context, plan Plan, log *slog.Logger) error {
	// An unreadable helper is replaced.
	if installed, _ := VersionOf(h.helperFile()); release.OlderTheseus(plan.Version, installed) {
		log.Info("a later version was installed meanwhile", "version", installed)
		return nil
	}
	if m, packaged := managers[plan.Manager]; packaged {
		if err := pkgmgr.RunToEnd(m.install[0], slices.Concat(m.install[1:], []string{h.file(m.file())})...); err != nil {
			return err
		}
	}
	ctx, cancel := context.WithTimeout(ctx, afterInstallLimit)
	defer cancel()
	for _, c := range plan.Copies {
		if err := h.apply(ctx, c); err != nil {
			return err
		}
	}
	if err := h.restartHelper(ctx, plan.Version); err != nil {
		return err
	}
	log.Info("installed", "version", plan.Version)
	return nil
}

func (h Helper) apply(ctx context.Context, c Copy) error {
	if err := tree.MakeDirs(filepath.Dir(c.To)); err != nil {
		return err
	}
	if err := copyFile(h.file(c.From), c.To, c.Mode); err != nil {
		return err
	}
	var err error
	switch c.To {
	case users:
		_, err = pkgmgr.Run(ctx, "systemd-sysusers", users)
	case dirs:
		_, err = pkgmgr.Run(ctx, "systemd-tmpfiles", "--create", dirs)
	}
	return err
}

// restartHelper checks that the helper behind the real socket is the new one.
func (h Helper) restartHelper(ctx context.Context, version string) error {
	if _, err := systemctl(ctx, "daemon-reload"); err != nil {
		return err
	}
	if _, err := systemctl(ctx, "try-restart", "theseus-service-helper.service"); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, tryLimit)
	defer cancel()
	id, err := rootcall.Identify(ctx, h.Root+host.HelperSocket)
	if err != nil {
		return fmt.Errorf("the installed root helper does not answer (%v): see `journalctl -u theseus-service-helper`", err)
	}
	if id.Version != version {
		return fmt.Errorf("the files are installed, but the root helper still runs %s: see `systemctl cat theseus-service-helper`",
			id.Version)
	}
	return nil
}
