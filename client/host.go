package client

import (
	"context"
	"net/http"
	"net/url"
	"time"

	"github.com/theseusd/theseus/model"
)

// hostChecksTimeout is longer than a member's own time limits for the checks before a start.
const hostChecksTimeout = 10 * time.Minute

// Hosts asks every member about its host, and returns the hosts by name.
func (c *Client) Hosts(ctx context.Context) (all []model.Host, err error) { return c.HostsOn(ctx, "") }

// HostsOn is like Hosts for the hosts that a selector matches, such as env=staging or n1,n2. "" selects all.
func (c *Client) HostsOn(ctx context.Context, selector string) (all []model.Host, err error) {
	r := request{method: http.MethodGet, path: "hosts", within: time.Minute} // the hosts' package managers are slow
	if selector != "" {
		r.query = url.Values{"on": {selector}}
	}
	err = c.call(ctx, r, &all)
	return all, err
}

// LabelHosts sets and removes labels, on all of the named hosts or on none.
func (c *Client) LabelHosts(ctx context.Context, change model.LabelChange) error {
	_, err := c.Write(ctx, http.MethodPost, "hosts/labels", change, nil)
	return err
}

// StartHosts starts a patch or a reboot of the hosts. Follow it like an upgrade. A patch covers the
// hosts of o.On or all, and reboots either those that need it or none. An offline patch needs its package staged.
// An undo is a patch with order.Undo, and order.UndoOf may name the run to take back. For a reboot, order.Only may hold names.
func (c *Client) StartHosts(ctx context.Context, order model.HostRun, o RunOptions) (Upgrade, error) {
	a, err := c.postHostRun(ctx, order, o, url.Values{})
	if err != nil {
		return Upgrade{}, err
	}
	return upgradeOf(a.body, 0)
}

// PlanHosts is the dry run of StartHosts. For a patch, it waits until the hosts have refreshed their package lists.
func (c *Client) PlanHosts(ctx context.Context, order model.HostRun, o RunOptions) (plan model.HostPlan, err error) {
	a, err := c.postHostRun(ctx, order, o, url.Values{"dry-run": {"true"}})
	if err != nil {
		return plan, err
	}
	return plan, decode("hosts", a.body, &plan)
}

func (c *Client) postHostRun(ctx context.Context, order model.HostRun, o RunOptions, query url.Values) (answer, error) {
	switch {
	case order.Patch && order.Reboot == model.RebootNever:
		query.Set("no-reboot", "true")
	case !order.Patch && order.Reboot == model.RebootIfNeeded:
		query.Set("if-needed", "true")
	case order.Patch && order.Reboot != model.RebootIfNeeded, !order.Patch && order.Reboot != model.RebootAlways:
		return answer{}, model.Problemf(model.Malformed, "a %s cannot have the reboot rule %q", order.Noun(), order.Reboot)
	}
	if order.UndoOf != "" {
		query.Set("run", order.UndoOf)
	}
	for _, name := range order.Only {
		query.Add("host", name)
	}
	for _, name := range order.Packages {
		query.Add("only", name)
	}
	if order.Security {
		query.Set("security", "true")
	}
	if order.RestartOthers {
		query.Set("restart-others", "true")
	}
	if order.Offline {
		query.Set("offline", "true")
	}
	r, err := jsonRequest(http.MethodPost, Path("hosts", order.Noun()), o.body())
	if err != nil {
		return answer{}, err
	}
	r.query, r.within = query, hostChecksTimeout
	if order.Offline {
		return c.act(ctx, r, nil)
	}
	return c.do(ctx, r)
}

// GiveUpHost ends a host's turn or maintenance without waiting for the host. Giving up a turn fails its run.
func (c *Client) GiveUpHost(ctx context.Context, name string) error {
	_, err := c.Write(ctx, http.MethodPost, Path("hosts", name, "give-up"), nil, nil)
	return err
}

// EnterMaintenance begins a host's maintenance, and may be repeated with the same user and reason. The host is ready
// once Step is [model.MaintenanceEntered]. Status 409 means that the caller should wait and retry.
func (c *Client) EnterMaintenance(ctx context.Context, name string, q model.MaintenanceRequest) (m model.Maintenance, err error) {
	_, err = c.Write(ctx, http.MethodPut, Path("hosts", name, "maintenance"), q, &m)
	return m, err
}

// Maintenance returns a host's current maintenance. It fails with status 404 if there is none.
func (c *Client) Maintenance(ctx context.Context, name string) (m model.Maintenance, err error) {
	_, err = c.Read(ctx, Path("hosts", name, "maintenance"), url.Values{"consistent": {"true"}}, &m)
	return m, err
}

// ExitMaintenance asks a host to end its maintenance, and may be repeated. The maintenance lasts until the host is healthy.
func (c *Client) ExitMaintenance(ctx context.Context, name string) error {
	_, err := c.Write(ctx, http.MethodDelete, Path("hosts", name, "maintenance"), nil, nil)
	return err
}

// WithdrawMaintenance deletes the maintenance with this ID while it is still entering. Otherwise the status is 409.
func (c *Client) WithdrawMaintenance(ctx context.Context, name, id string) error {
	_, err := c.do(ctx, request{method: http.MethodDelete, path: Path("hosts", name, "maintenance"), query: url.Values{"withdraw": {id}}, within: writeTimeout})
	return err
}

const patchSchedulePath = "hosts/schedule"

// PatchSchedule returns the patch schedule with its last result. It fails with status 404 if there is none.
func (c *Client) PatchSchedule(ctx context.Context) (s model.PatchScheduleStatus, err error) {
	_, err = c.Read(ctx, patchSchedulePath, nil, &s)
	return s, err
}

// SetPatchSchedule sets or replaces the patch schedule with that name.
func (c *Client) SetPatchSchedule(ctx context.Context, schedule model.PatchSchedule) (s model.PatchScheduleStatus, err error) {
	_, err = c.Write(ctx, http.MethodPut, patchSchedulePath, schedule, &s)
	return s, err
}

// RemovePatchSchedule removes the patch schedule. A patch that it has started continues.
func (c *Client) RemovePatchSchedule(ctx context.Context) error {
	_, err := c.Write(ctx, http.MethodDelete, patchSchedulePath, nil, nil)
	return err
}

// PatchSchedules returns all patch schedules, sorted by name.
func (c *Client) PatchSchedules(ctx context.Context) (all []model.PatchScheduleStatus, err error) {
	_, err = c.Read(ctx, "hosts/schedules", nil, &all)
	return all, err
}

// NamedPatchSchedule is like PatchSchedule for the schedule with a name.
func (c *Client) NamedPatchSchedule(ctx context.Context, name string) (s model.PatchScheduleStatus, err error) {
	_, err = c.Read(ctx, patchSchedulePath, url.Values{"name": {name}}, &s)
	return s, err
}

// RemoveNamedPatchSchedule is like RemovePatchSchedule, but fails with status 404 if no schedule has the name.
func (c *Client) RemoveNamedPatchSchedule(ctx context.Context, name string) error {
	_, err := c.do(ctx, request{method: http.MethodDelete, path: patchSchedulePath, query: url.Values{"name": {name}}, within: writeTimeout})
	return err
}
