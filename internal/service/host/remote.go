package host

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"time"

	"github.com/theseusd/theseus/internal/legacy"
	"github.com/theseusd/theseus/internal/service/manifest"
	"github.com/theseusd/theseus/model"
)

// remote forwards calls to the root helper.
type remote struct {
	config Config
	limit  time.Duration // time limit of a call whose context has no earlier deadline
}

// answerGrace is how long after a call's deadline the helper may take to report which step timed out.
const answerGrace = 3 * time.Second

func (r remote) dial(ctx context.Context) (net.Conn, error) {
	conn, err := (&net.Dialer{Timeout: 10 * time.Second}).DialContext(ctx, "unix", r.config.Root+HelperSocket)
	if err != nil {
		return nil, model.Problemf(model.Unavailable, "the root helper cannot be reached (%v): install Theseus from its deb or rpm, and run `systemctl enable --now %s`", err, HelperUnit)
	}
	return conn, nil
}

// call sends a request, and pkg if the helper asks for it.
func (r remote) call(ctx context.Context, q Request, pkg io.Reader) (Response, error) {
	conn, err := r.dial(ctx)
	if err != nil {
		return Response{}, err
	}
	defer conn.Close()
	q.Protocol, q.Member, q.Limit = Protocol, r.config.Member, r.limit
	q.Order.RestartOthers = false // no helper needs this field, and an older one would refuse it
	if deadline, has := ctx.Deadline(); has {
		q.Limit = max(min(q.Limit, time.Until(deadline)), 1)
	}
	wait := q.Limit + answerGrace
	if slices.Contains([]Operation{OpSwitch, OpResume, OpStop, OpStart}, q.Operation) {
		wait += r.limit // the deadline limits only the wait for another switch, so add the time for this switch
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
	case a.Error != "" && a.Level < r.levelFor(q):
		return a, refused("the root helper is older than theseusd: %s", updateHelper)
	case a.Kind != "":
		return a, model.Problemf(a.Kind, "%s", a.Error)
	case a.Error != "":
		return a, fmt.Errorf("the root helper: %s", a.Error)
	}
	return a, nil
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

func (r remote) install(ctx context.Context, o Offer, pkg io.ReaderAt, size int64) error {
	a, err := r.call(ctx, Request{Operation: OpInstall, Services: o.Services, Proof: o.Proof, Lists: o.Lists, Size: size}, io.NewSectionReader(pkg, 0, size))
	if field := legacy.UnreadField(a.Error); field != "" {
		return refused("the root helper is older than theseusd, and cannot read the manifest's %s: %s", field, updateHelper)
	}
	return err
}

func (r remote) Drift(ctx context.Context, service string) ([]string, error) {
	a, err := r.call(ctx, Request{Operation: OpDrift, Services: []string{service}}, nil)
	return a.Drift, err
}

func (r remote) Probe(ctx context.Context, name string) (Probe, error) {
	s := service{r.config.Root, name}
	read := s.readCurrent
	if s.registered() {
		read = s.readRegistration
	}
	current, err := read()
	if err != nil {
		return Probe{}, err
	}
	r.limit = current.Manifest.ProbeLimit() + systemdLimit
	a, err := r.call(ctx, Request{Operation: OpProbe, Services: []string{name}}, nil)
	if err == nil && a.Level == 0 {
		a.Probe.completeOld(ctx, current.Manifest)
	}
	return a.Probe, err
}

func (r remote) Inspect(ctx context.Context, name, image string) (Inspection, error) {
	a, err := r.call(ctx, Request{Operation: OpInspect, Services: []string{name}, Image: image}, nil)
	s := service{r.config.Root, name}
	if a.fromOldHelper() {
		a.Inspection, err = s.inspectForOld(ctx, image)
	}
	if err == nil && a.Level < systemLevel {
		s.addUnknownCommands(&a.Inspection, image)
	}
	return a.Inspection, err
}

func (r remote) Log(ctx context.Context, service string) (string, error) {
	a, err := r.call(ctx, Request{Operation: OpLog, Services: []string{service}}, nil)
	if a.fromOldHelper() {
		return "", nil
	}
	return a.Log, err
}

func (r remote) Run(ctx context.Context, service, image string, c manifest.Command) (Result, error) {
	a, err := r.call(ctx, Request{Operation: OpRun, Services: []string{service}, Image: image, Command: c}, nil)
	return a.Result, err
}

func (r remote) Switch(ctx context.Context, service, image string) (Result, error) {
	a, err := r.call(ctx, Request{Operation: OpSwitch, Services: []string{service}, Image: image}, nil)
	return a.Result, err
}

func (r remote) Resume(ctx context.Context, service string) (Result, error) {
	a, err := r.call(ctx, Request{Operation: OpResume, Services: []string{service}}, nil)
	return a.Result, err
}

func (r remote) Prune(ctx context.Context, service string, keep []string) error {
	_, err := r.call(ctx, Request{Operation: OpPrune, Services: []string{service}, Keep: keep}, nil)
	return err
}
