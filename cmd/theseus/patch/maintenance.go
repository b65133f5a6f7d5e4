package patch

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
	c := cli.Leaf("enter NAME --reason TEXT", "Wait until a host can safely go down, drain it, and move services' leaders", 1, 1, nil)
	c.Long = c.Short + `.

Every run and every other maintenance then treats the host as down, even across reboots, until
theseus host maintenance exit. The same user can repeat the command with the same reason; any other
request waits. If the host is not ready by the end of --wait, the command withdraws its request and
exits with 6.`
	var q model.MaintenanceRequest
	var ignore string
	c.Flags().StringVar(&q.Reason, "reason", "", "reason for the maintenance, shown to other users")
	c.Flags().BoolVar(&q.Stop, "stop", false, "stop its services too; exit starts them")
	c.Flags().BoolVar(&q.Beside, "beside", false, "wait only for this host's own groups, while other hosts may be out")
	c.Flags().StringSliceVar(&q.Exclude, "exclude", nil, "accept that this other host is down (repeatable)")
	c.Flags().StringVar(&ignore, "ignore", "", "quorum: accept that Theseus cannot write while the host is down")
	wait := cli.Duration(c.Flags(), "wait", 10*time.Minute, "how long to wait until the host can safely go down")
	c.RunE = func(c *cobra.Command, args []string) error {
		switch q.IgnoreQuorum = ignore == model.IgnoreQuorum; {
		case strings.TrimSpace(q.Reason) == "":
			return cli.Usage(c, errors.New("expected --reason, which tells other users why the host is out of service"))
		case ignore != "" && !q.IgnoreQuorum:
			return cli.Usage(c, fmt.Errorf("--ignore %q: only quorum can be ignored", ignore))
		case *wait < time.Second:
			return cli.Usage(c, errors.New("--wait must be at least 1s, since it includes the drain and the hand-over"))
		}
		return a.With(c, func(api *client.Client) error { return enterMaintenance(c.Context(), a, api, args[0], q, *wait) })
	}
	return c
}

// maintenanceEntry is the request of one `maintenance enter`.
type maintenanceEntry struct {
	api     *client.Client
	name    string
	request model.MaintenanceRequest
	id      string // the maintenance's ID, once the cluster has recorded it
	unsure  bool   // the last request got no answer, so it may have been recorded
	warning string // the warning that came with the entered maintenance
	serving bool   // see model.Maintenance
}

// poll sends the request until the cluster has recorded it. It returns why the host is not ready yet.
func (e *maintenanceEntry) poll(ctx context.Context) (why string, err error) {
	var m model.Maintenance
	if e.id == "" {
		m, err = e.api.EnterMaintenance(ctx, e.name, e.request)
		e.id, e.unsure = m.ID, errors.Is(err, context.Canceled) || unanswered(err)
	} else if m, err = e.api.Maintenance(ctx, e.name); cli.Answered("", http.StatusNotFound)(err) || err == nil && (m.ID != e.id || m.Step == model.MaintenanceExiting) {
		err = model.Problemf(model.Refused, "another command has ended this maintenance of %s: see `theseus host list`", e.name)
	}
	e.serving = m.Serving
	if err != nil || m.Step == model.MaintenanceEntered {
		e.warning = m.Why
		return "", err
	}
	return cmp.Or(m.Why, e.name+" has not finished its checks, its drain and its hand-overs"), nil
}

func (e *maintenanceEntry) tellEntered(a *cli.App) error {
	if e.warning != "" {
		a.Tell(nil, "warning: %s", e.warning)
	}
	return a.Tell(nil, "%s is in maintenance, and can be taken down; when you are done, run: theseus host maintenance exit %[1]s", e.name)
}

func enterMaintenance(ctx context.Context, a *cli.App, api *client.Client, name string, q model.MaintenanceRequest, wait time.Duration) error {
	e := maintenanceEntry{api: api, name: name, request: q}
	why, err := awaitHost(ctx, a, wait, func() (string, error) { return e.poll(ctx) })
	switch {
	case err == nil && why == "":
		return e.tellEntered(a)
	case err == nil:
		err = model.Problemf(model.Conflict, "%s is still not ready for maintenance after %s: %s", name, wait, why)
	case !errors.Is(err, context.Canceled) && !unanswered(err):
		return err
	}
	remains := func(cause string) error {
		a.Tell(nil, "%s: if `theseus host list` shows the maintenance, run `theseus host maintenance exit %s`", cause, name)
		return err
	}
	if e.unsure {
		return remains("the request got no answer, but may have been recorded")
	} else if e.id == "" {
		return err
	}
	if e.serving {
		a.Tell(nil, "%s is back in service, and must not be taken down; its maintenance lasts until `theseus host maintenance exit %[1]s`", name)
		return err
	}
	last := context.WithoutCancel(ctx)
	failed := api.WithdrawMaintenance(last, name, e.id)
	if failed == nil {
		a.Tell(nil, "withdrew the request for the maintenance of %s", name)
		return err
	}
	switch why, seen := e.poll(last); {
	case seen == nil && why == "": // the host has entered maintenance meanwhile
		e.tellEntered(a)
		return ctx.Err()
	case seen != nil && cli.Answered("", http.StatusConflict)(failed):
		a.Tell(nil, "withdrew nothing: %v", seen)
		return err
	}
	return remains(fmt.Sprintf("the withdrawal of the request is not confirmed (%v)", failed))
}

func maintenanceExitCommand(a *cli.App) *cobra.Command {
	c := cli.Leaf("exit NAME", "Wait until a host is healthy, and put it back in service", 1, 1, nil)
	c.Long = c.Short + `.

The command can be repeated. If the host is not healthy by the end of --wait, it exits with 6. The
maintenance then ends by itself once the host is healthy.

A healthy host may still have a half-configured package, or need a reboot or a restart. The command
then warns, and exits with 0. -o json lists that work in the field Unfinished.`
	wait := cli.Duration(c.Flags(), "wait", 10*time.Minute, "how long to wait for its health")
	c.RunE = func(c *cobra.Command, args []string) error {
		return a.With(c, func(api *client.Client) error {
			if err := exitMaintenance(c.Context(), a, api, args[0], *wait); err != nil {
				return err
			}
			return showExitResult(a, c, api, args[0])
		})
	}
	return c
}

func exitMaintenance(ctx context.Context, a *cli.App, api *client.Client, name string, wait time.Duration) error {
	asked, result := false, name+" is not in maintenance now"
	why, err := awaitHost(ctx, a, wait, func() (string, error) {
		if !asked { // ask only once: a second request could end the next maintenance, which may begin at any time
			if err := api.ExitMaintenance(ctx, name); err != nil {
				return "", err
			}
			asked = true
		}
		m, err := api.Maintenance(ctx, name)
		switch {
		case cli.Answered("", http.StatusNotFound)(err):
			return "", nil
		case err == nil && m.Step != model.MaintenanceExiting:
			result = fmt.Sprintf("the maintenance of %s has ended, and %s has begun another (%q)", name, m.By, m.Reason)
			return "", nil
		}
		return cmp.Or(m.Why, name+" has not reported the end of its health checks and its undrain"), err
	})
	if asked && errors.Is(err, context.Canceled) {
		a.Tell(nil, "the maintenance of %s will still end by itself once the host is healthy", name)
	}
	if err == nil && why != "" {
		err = model.Problemf(model.Conflict, "%s is still in maintenance after %s: %s; the maintenance ends when the host is healthy, or with `theseus host give-up %[1]s`", name, wait, why)
	}
	return a.Tell(err, "%s", result)
}

// unanswered reports whether a member was unreachable or unavailable. It may have applied the request.
func unanswered(err error) bool {
	var silent *client.Unreachable
	var untrusted *tls.CertificateVerificationError
	return errors.As(err, &silent) && !errors.As(err, &untrusted) || cli.Answered("", http.StatusServiceUnavailable)(err)
}

// awaitHost calls try until it returns no reason to wait, or returns the last reason after limit. It also
// keeps waiting after a conflict, and while a member does not answer, since that member may be rebooting.
func awaitHost(ctx context.Context, a *cli.App, limit time.Duration, try func() (why string, err error)) (string, error) {
	printed := ""
	for began := time.Now(); ; {
		why, err := try()
		over := time.Since(began) >= limit
		if cli.Answered("", http.StatusConflict)(err) || !over && unanswered(err) {
			why, err = err.Error(), nil
		}
		if err != nil || why == "" || over {
			return why, err
		}
		if why != printed && time.Since(began) > 3*time.Second {
			printed = why
			a.Tell(nil, "waiting: %s", why)
		}
		select {
		case <-ctx.Done():
			return why, ctx.Err()
		case <-time.After(min(max(maintenancePoll, time.Since(began)/10), 2*time.Second)):
		}
	}
}
