// Package rootcall carries a member's requests to its host. It executes one in this process if this user has the
// permissions, and otherwise sends it to the root helper, which executes it in the same way.
package rootcall

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"slices"
	"time"

	"github.com/theseusd/theseus/host"
	"github.com/theseusd/theseus/host/disk"
	hostpatch "github.com/theseusd/theseus/host/patch"
	"github.com/theseusd/theseus/host/records"
	"github.com/theseusd/theseus/internal/os/shell"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/manifest"
)

// Client implements host.Host, host.System and host.Offline.
type Client struct{ local hostpatch.Local }

// Open returns the Client of a member. It does no I/O.
func Open(c host.Config) Client { return Client{hostpatch.OpenLocal(c)} }

// checkDirectAccess returns an error if this process cannot manage a service without the root helper.
func checkDirectAccess(s records.Service, a records.Adoption) error {
	user, err := shell.LookupUser(a.RunAs)
	switch {
	case a.Unit != "" && os.Geteuid() != 0:
		return fmt.Errorf("it runs as the unit %s", a.Unit)
	case !disk.Writable(s.StateDir()):
		return fmt.Errorf("theseusd cannot write to %s", s.StateDir())
	case err == nil && !user.Reachable():
		return fmt.Errorf("its commands run as the user %s", user.Name)
	}
	return nil
}

func (c Client) needsHelper(service string) bool {
	s := c.local.Service(service)
	a, err := s.Permission()
	return err == nil && checkDirectAccess(s, a) != nil // the local call reports the error
}

// onService executes a request about one service. Its default limit allows for an install, or two switches.
func (c Client) onService(ctx context.Context, service string, q Request) (Response, error) {
	q.Services = []string{service}
	if !c.needsHelper(service) {
		return Execute(ctx, c.local.Local, q, nil)
	}
	if q.Limit == 0 {
		q.Limit = records.InstallWait
		s := c.local.Service(service)
		images, _ := s.Installed()
		for _, image := range images {
			t, _ := s.Tree(image)
			q.Limit = max(q.Limit, 2*records.SwitchLimit(t))
		}
	}
	if q.Operation == OpDrift || q.Operation == OpInspect || q.Command == manifest.Check {
		return againIfLost(func() (Response, error) { return c.call(ctx, q, nil) })
	}
	return c.call(ctx, q, nil)
}

// againIfLost repeats a call once if the helper has ended during it, since its socket then starts the next. It is for the calls
// before an upgrade's first turn, where an error is a finding and is not retried.
func againIfLost(call func() (Response, error)) (Response, error) {
	a, err := call()
	if model.KindOf(err) == model.Unavailable && a.Error == "" {
		return call()
	}
	return a, err
}

// direct reports whether this process patches and reboots the host itself, without the root helper.
func (c Client) direct() bool {
	root := c.local.Root
	return os.Geteuid() == 0 && root == "" || root != "" && !disk.Exists(root+host.HelperSocket)
}

// onHost executes a request about the whole host.
func (c Client) onHost(ctx context.Context, q Request) (Response, error) {
	if c.direct() {
		return Execute(ctx, c.local.Local, q, nil)
	}
	q.Limit = cmp.Or(q.Limit, 2*time.Minute)
	return c.call(ctx, q, nil)
}

// answerGrace is how long after a call's deadline the helper may take to report which step timed out.
const answerGrace = 3 * time.Second

func (c Client) dial(ctx context.Context) (net.Conn, error) {
	conn, err := (&net.Dialer{Timeout: 10 * time.Second}).DialContext(ctx, "unix", c.local.Root+host.HelperSocket)
	if err != nil {
		return nil, model.Problemf(model.Unavailable, "the root helper cannot be reached (%v): install Theseus from its deb or rpm, and run `systemctl enable --now %s`", err, host.HelperUnit)
	}
	return conn, nil
}

// call sends a request to the helper, and pkg if the helper asks for it. An earlier deadline of ctx lowers q.Limit.
func (c Client) call(ctx context.Context, q Request, pkg io.Reader) (Response, error) {
	conn, err := c.dial(ctx)
	if err != nil {
		return Response{}, err
	}
	defer conn.Close()
	q.Protocol, q.Member = Protocol, c.local.Member
	limit := q.Limit
	q.Order = forHelper(q.Order)
	if deadline, has := ctx.Deadline(); has {
		q.Limit = max(min(q.Limit, time.Until(deadline)), 1)
	}
	wait := q.Limit + answerGrace
	if slices.Contains([]Operation{OpSwitch, OpReturn, OpResume, OpStop, OpStart, OpOutage}, q.Operation) {
		wait += limit // the deadline limits only the wait for another switch, so add the time for this switch
	}
	conn.SetDeadline(time.Now().Add(wait))
	defer context.AfterFunc(ctx, func() {
		if errors.Is(ctx.Err(), context.Canceled) {
			conn.Close()
		}
	})()
	a, err := exchange(conn, q, pkg)
	switch {
	case err != nil && ctx.Err() != nil:
		return a, ctx.Err()
	case err != nil:
		return a, model.Problemf(model.Unavailable, "the root helper did not answer (%v): see `journalctl -u theseus-service-helper`", err)
	case a.Level < oldestLevel: // see Request.Backups
		return Response{}, host.Refused("the root helper is older than release 1.8: %s", host.UpdateHelper)
	case a.Kind != "":
		return a, model.Problemf(a.Kind, "%s", a.Error)
	case a.Error != "":
		return a, fmt.Errorf("the root helper: %s", a.Error)
	}
	return a, nil
}

// forHelper returns an order without the fields that no helper needs, so that their types may grow.
func forHelper(order model.HostRun) model.HostRun {
	order.RestartOthers = false
	order.Continues = ""
	order.Scheduled = nil
	return order
}

func exchange(conn net.Conn, q Request, pkg io.Reader) (a Response, err error) {
	// The helper may refuse before everything is written. Its refusal is then more useful than the write
	// error.
	writeErr := json.NewEncoder(conn).Encode(q)
	answers := json.NewDecoder(conn)
	if err = answers.Decode(&a); err == nil && a.Send && pkg != nil {
		_, writeErr = io.Copy(conn, pkg)
		if writeErr != nil {
			conn.(*net.UnixConn).CloseWrite()
		}
		a = Response{}
		err = answers.Decode(&a)
	}
	if err != nil {
		err = errors.Join(writeErr, err)
	}
	return a, err
}
