package local

import (
	"cmp"
	"context"
	"slices"

	"github.com/theseusd/theseus/host"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/manifest"
	"github.com/theseusd/theseus/upgrader/agent/step"
)

// Service returns an adopted service.
func (c *Config) Service(ctx context.Context, name string) (host.Service, error) {
	all, err := c.Host.Services(ctx, name)
	if err != nil {
		return host.Service{}, err
	}
	i := slices.IndexFunc(all, func(s host.Service) bool { return s.Name == name })
	if i < 0 {
		return host.Service{}, model.Problemf(model.NotFound, "%s is not adopted on %s: run `theseus service adopt` there", name, c.Self.Name)
	}
	return all[i], nil
}

// Defines reports whether a service's manifest has a command.
func Defines(s host.Service, command manifest.Command) bool {
	return slices.Contains(s.Commands, string(command))
}

// Command runs a command of a service's manifest. It does nothing if the manifest lacks the command.
func (c *Config) Command(ctx context.Context, s host.Service, command manifest.Command) error {
	if !Defines(s, command) {
		return nil
	}
	r, err := c.Host.Run(ctx, s.Name, s.Image, command)
	return step.ResultError(r, step.FinalIfRefused(cmp.Or(err, ctx.Err())))
}

// RunCurrent is Command for a service's current manifest.
func (c *Config) RunCurrent(ctx context.Context, service string, command manifest.Command) error {
	s, err := c.Service(ctx, service)
	if err != nil {
		return step.FinalIfRefused(err)
	}
	return c.Command(ctx, s, command)
}

// FaultOf returns the fault of a service that has failed, with the end of its log.
func (c *Config) FaultOf(ctx context.Context, service string) model.Fault {
	fault := model.Fault{Service: service}
	switch log, err := c.Host.Log(ctx, service); {
	case err != nil:
		c.Log.Warn("could not read the log of a service", "service", service, "error", err)
	case log.Unit != "":
		fault.Logs = []model.LogExcerpt{log}
	}
	return fault
}
