package patch

import (
	"context"
	"time"

	"github.com/theseusd/theseus/host"
	"github.com/theseusd/theseus/host/condition"
	"github.com/theseusd/theseus/host/system"
	"github.com/theseusd/theseus/internal/os/shell"
	"github.com/theseusd/theseus/internal/os/unit"
)

// healthyLimit is the timeout of the healthy command in host.yaml.
const healthyLimit = 30 * time.Second

// Condition implements host.System. A member with a service-root manages only a directory, and records no units or mounts.
func (l Local) Condition(ctx context.Context) (now condition.Condition, err error) {
	var c system.Config
	if l.Enabled() { // a maintenance needs no host.yaml
		if c, err = l.hostConfig(); err != nil {
			return now, err
		}
	}
	if l.Root == "" {
		if err := wakeAfterReboot(ctx); err != nil {
			return now, err
		}
		ctx = unit.WithSnapshot(ctx)
		if now, err = condition.Read(ctx); err != nil {
			return now, err
		}
	}
	services, err := l.listRunning(ctx)
	if err != nil {
		return now, err
	}
	for _, r := range services {
		now.Managed = append(now.Managed, r.unit.Name)
	}
	now.Managed = append(now.Managed, l.ownUnits()...)
	now.Ignore = c.Ignore
	now.Unhealthy = l.runHealthy(ctx, c)
	return now, ctx.Err()
}

// OwnTest implements host.System.
func (l Local) OwnTest(ctx context.Context) (host.OwnTest, error) {
	if !l.Enabled() {
		return host.OwnTest{}, nil
	}
	c, err := l.hostConfig()
	if err != nil {
		return host.OwnTest{Failure: err.Error()}, nil
	}
	if c.Healthy == "" {
		return host.OwnTest{}, nil
	}
	failure := l.runHealthy(ctx, c)
	return host.OwnTest{Passed: failure == "", Failure: failure}, ctx.Err()
}

// runHealthy returns the failure of the healthy command in host.yaml, or "".
func (l Local) runHealthy(ctx context.Context, c system.Config) string {
	if c.Healthy == "" {
		return ""
	}
	return shell.Run(ctx, shell.Command{Name: "the healthy command of " + system.ConfigFile, Line: c.Healthy,
		Env: shell.Env{"THESEUS_ROOT=" + l.Root}, Timeout: healthyLimit}).Failure
}
