package attempt

import (
	"context"

	"github.com/theseusd/theseus/internal/host"
	"github.com/theseusd/theseus/internal/os/shell"
	"github.com/theseusd/theseus/internal/service/records"
)

// Check asks whether a migration has work to do, outside an attempt. One without a check command always has.
func Check(ctx context.Context, l records.Local, service, image, migration string) (host.Result, error) {
	p := place{l.Service(service)}
	if err := CheckServiceIdle(ctx, p.Service); err != nil {
		return host.Result{}, err
	}
	c, err := p.commands(ctx, order{Migration: migration, Image: image, Member: l.Member})
	if err != nil {
		return host.Result{Failure: err.Error()}, nil
	}
	if c.Check == "" {
		return host.Result{Pending: true}, nil
	}
	o := c.stream.Run(ctx, shell.Command{Name: "check", Line: c.Check, Timeout: c.checkLimit, Env: c.env})
	if !answered(o) {
		return host.Result{Failure: o.Failure}, ctx.Err()
	}
	return host.Result{Pending: o.Failure != ""}, nil
}
