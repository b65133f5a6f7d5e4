package main

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/theseusd/theseus/client"
	"github.com/theseusd/theseus/cmd/theseus/cli"
	"github.com/theseusd/theseus/model"
)

const maintenancePoll = 250 * time.Millisecond

func maintenanceCommand(a *cli.App) *cobra.Command {
	return cli.Group("maintenance", "Take one host out of service for your own work", maintenanceEnterCommand(a), maintenanceExitCommand(a))
}

func maintenanceEnterCommand(a *cli.App) *cobra.Command {
	c := cli.Leaf("enter NAME --reason TEXT", "Wait until a host may go, drain it, and hand over what it leads", 1, 1, nil)
	c.Long = c.Short + `.

The host then counts as out for every run and every other maintenance, also through reboots, until
theseus host maintenance exit. The command can be repeated. If the host may not go by the end of
--wait, the command withdraws its request and exits with 6.`
	var q model.MaintenanceRequest
	var ignore string
	c.Flags().StringVar(&q.Reason, "reason", "", "why the host is out; others see it")
	c.Flags().BoolVar(&q.Stop, "stop", false, "stop its services too; exit starts them")
	c.Flags().StringSliceVar(&q.Exclude, "exclude", nil, "accept that this other host is down (repeatable)")
	c.Flags().StringVar(&ignore, "ignore", "", "quorum: accept that the cluster cannot write while the host is down")
	wait := cli.Duration(c.Flags(), "wait", 10*time.Minute, "how long to wait until the host may go")
	c.RunE = func(c *cobra.Command, args []string) error {
		switch q.IgnoreQuorum = ignore == model.IgnoreQuorum; {
		case strings.TrimSpace(q.Reason) == "":
			return cli.Usage(c, errors.New("expected --reason, which tells others why the host is out"))
		case ignore != "" && !q.IgnoreQuorum:
			return cli.Usage(c, fmt.Errorf("--ignore %q: only quorum can be ignored", ignore))
		case *wait < time.Second:
			return cli.Usage(c, errors.New("--wait must be at least 1s, since it includes the drain and the hand-over"))
		}
		return a.With(c, func(api *client.Client) error { return enterMaintenance(c.Context(), a, api, args[0], q, *wait) })
	}
	return c
}

func enterMaintenance(ctx context.Context, a *cli.App, api *client.Client, name string, q model.MaintenanceRequest, wait time.Duration) error {
	var m model.Maintenance // as last seen
	why, err := awaitHost(ctx, a, wait, func() (string, error) {
		ask := func() (model.Maintenance, error) { return api.EnterMaintenance(ctx, name, q) }
		if m.ID != "" {
			ask = func() (model.Maintenance, error) { return api.Maintenance(ctx, name) }
		}
		now, err := ask()
		switch {
		case m.ID != "" && (cli.Answered("", http.StatusNotFound)(err) || err == nil && now.Step == model.MaintenanceExiting):
			return "", model.Problemf(model.Refused, "another operator has ended the maintenance of %s", name)
		case err != nil:
			return "", err
		}
		if m = now; m.Step == model.MaintenanceEntered {
			return "", nil
		}
		return cmp.Or(m.Why, name+" has not finished its checks, its drain and its hand-overs"), nil
	})
	switch {
	case err == nil && why == "":
		return a.Tell(nil, "%s is in maintenance, and may go; end that with: theseus host maintenance exit %[1]s", name)
	case err == nil:
		err = model.Problemf(model.Conflict, "%s may not go after %s: %s", name, wait, why)
	case !errors.Is(err, context.Canceled):
		return err
	}
	if m.Step != model.MaintenanceEntering {
		return err
	}
	if failed := api.ExitMaintenance(context.WithoutCancel(ctx), name); failed != nil {
		return fmt.Errorf("%w; its request could not be withdrawn (%v): run `theseus host maintenance exit %s`", err, failed, name)
	}
	a.Tell(nil, "withdrew the request: %s is not in maintenance", name)
	return err
}

func maintenanceExitCommand(a *cli.App) *cobra.Command {
	c := cli.Leaf("exit NAME", "Wait until a host is healthy, and put it back in service", 1, 1, nil)
	c.Long = c.Short + `.

The command can be repeated. If the host is not healthy by the end of --wait, it exits with 6. The
maintenance then ends by itself once the host is healthy.`
	wait := cli.Duration(c.Flags(), "wait", 10*time.Minute, "how long to wait for its health")
	c.RunE = func(c *cobra.Command, args []string) error {
		return a.With(c, func(api *client.Client) error { return exitMaintenance(c.Context(), a, api, args[0], *wait) })
	}
	return c
}

func exitMaintenance(ctx context.Context, a *cli.App, api *client.Client, name string, wait time.Duration) error {
	asked := false
	why, err := awaitHost(ctx, a, wait, func() (string, error) {
		if !asked {
			if err := api.ExitMaintenance(ctx, name); err != nil {
				return "", err
			}
		}
		m, err := api.Maintenance(ctx, name)
		if cli.Answered("", http.StatusNotFound)(err) {
			return "", nil
		}
		asked = asked || m.Step == model.MaintenanceExiting
		return cmp.Or(m.Why, name+" has not reported its health, and may be down"), err
	})
	if asked && errors.Is(err, context.Canceled) {
		a.Tell(nil, "the maintenance of %s still ends once the host is healthy", name)
	}
	if err == nil && why != "" {
		err = model.Problemf(model.Conflict, "%s is still in maintenance after %s: %s; it ends when the host is healthy, or with `theseus host give-up %[1]s`", name, wait, why)
	}
	return a.Tell(err, "%s is not in maintenance now", name)
}

// awaitHost calls try until that has no reason to wait, and returns the last reason after limit. A conflict
// is a reason too, and so is a member that does not answer, since it may be rebooting.
func awaitHost(ctx context.Context, a *cli.App, limit time.Duration, try func() (why string, err error)) (string, error) {
	told := ""
	for began := time.Now(); ; {
		why, err := try()
		var silent *client.Unreachable
		var untrusted *tls.CertificateVerificationError
		over := time.Since(began) >= limit
		if cli.Answered("", http.StatusConflict)(err) || !over && (errors.As(err, &silent) && !errors.As(err, &untrusted) || cli.Answered("", http.StatusServiceUnavailable)(err)) {
			why, err = err.Error(), nil
		}
		if err != nil || why == "" || over {
			return why, err
		}
		if why != told && time.Since(began) > 3*time.Second {
			told = why
			a.Tell(nil, "waiting: %s", why)
		}
		select {
		case <-ctx.Done():
			return why, ctx.Err()
		case <-time.After(min(max(maintenancePoll, time.Since(began)/10), 2*time.Second)):
		}
	}
}
