package rootcall

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"sync"
	"time"

	"github.com/theseusd/theseus/host"
	"github.com/theseusd/theseus/host/deploy"
	"github.com/theseusd/theseus/host/instance"
	"github.com/theseusd/theseus/host/records"
	"github.com/theseusd/theseus/internal/lists"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/manifest"
)

func (c Client) Services(ctx context.Context, only ...string) ([]host.Service, error) {
	all, err := c.local.Services(ctx, only...)
	reach := sync.OnceValue(func() error {
		conn, err := c.dial(ctx)
		if err == nil {
			conn.Close()
		}
		return err
	})
	for i := range all {
		if err := checkHelper(c.local.Service(all[i].Name), reach); err != nil {
			all[i].Issues = append(all[i].Issues, err.Error())
		}
	}
	return all, err
}

// Stamp is records.Local.Stamp.
func (c Client) Stamp() string { return c.local.Stamp() }

// checkHelper returns an error if a service needs the root helper and cannot be managed through it.
func checkHelper(s records.Service, reach func() error) error {
	a, err := s.Permission()
	if err != nil {
		return nil
	}
	denied := checkDirectAccess(s, a)
	if denied == nil {
		return nil
	}
	if err := reach(); err != nil {
		return fmt.Errorf("%s needs the root helper, because %v; %w", s.Name, denied, err)
	}
	if len(a.Keys) == 0 && !s.IsRegistered() {
		return errors.New(s.NoKeys())
	}
	return nil
}

func (c Client) Install(ctx context.Context, pkg io.ReaderAt, size int64, keyLists []model.KeyList) error {
	o, err := deploy.OpenOffer(ctx, c.local.Local, pkg, size, keyLists)
	if err != nil {
		return err
	}
	q := Request{Operation: OpInstall, Proof: o.Proof, Lists: keyLists, Size: size, Limit: 2 * records.InstallWait}
	q.Services = lists.Without(o.Services, func(name string) bool { return !c.needsHelper(name) })
	if len(q.Services) > 0 {
		_, err := againIfLost(func() (Response, error) { return c.call(ctx, q, io.NewSectionReader(pkg, 0, size)) })
		if err != nil {
			return err
		}
	}
	o.Services = slices.DeleteFunc(o.Services, func(name string) bool { return slices.Contains(q.Services, name) })
	return deploy.InstallOffer(ctx, c.local.Local, o)
}

func (c Client) Probe(ctx context.Context, service string) (host.Probe, error) {
	v, err := c.local.Service(service).View()
	if err != nil {
		return host.Probe{}, err
	}
	a, err := c.onService(ctx, service, Request{Operation: OpProbe, Limit: v.Current.Manifest.ProbeLimit() + records.SystemdLimit})
	return a.Probe, err
}

func (c Client) TryClients(ctx context.Context, service string, checks manifest.CheckSelection) (manifest.CheckReport, error) {
	a, err := c.onService(ctx, service, Request{Operation: OpClients, Checks: checks})
	return a.Clients, err
}

func (c Client) Present(ctx context.Context, at host.Place) string {
	return instance.Present(ctx, c.local.Local, at)
}

func (c Client) Drift(ctx context.Context, service string) ([]string, error) {
	a, err := c.onService(ctx, service, Request{Operation: OpDrift})
	return a.Drift, err
}

func (c Client) Inspect(ctx context.Context, name, image string) (host.Inspection, error) {
	a, err := c.onService(ctx, name, Request{Operation: OpInspect, Image: image})
	return a.Inspection, err
}

func (c Client) Log(ctx context.Context, service string) (model.LogExcerpt, error) {
	a, err := c.onService(ctx, service, Request{Operation: OpLog})
	return a.Excerpt, err
}

func (c Client) Run(ctx context.Context, service, image string, command manifest.Command) (host.Result, error) {
	if command == manifest.Check {
		if err := deploy.CheckTree(ctx, c.local.Service(service), image); err != nil {
			return host.Result{}, err
		}
	}
	a, err := c.onService(ctx, service, Request{Operation: OpRun, Image: image, Command: command})
	return a.Result, err
}

// Advance implements host.Attempts.
func (c Client) Advance(ctx context.Context, service, image string,
	order host.AttemptOrder) (host.AttemptState, error) {
	q := Request{Operation: OpAttempt, Image: image, Attempt: order, Limit: 2 * time.Minute}
	a, err := c.onService(ctx, service, q)
	return a.Attempt, err
}

// TakeStep implements host.Outages.
func (c Client) TakeStep(ctx context.Context, service, image string, order host.OutageOrder) (host.Result, error) {
	q := Request{Operation: OpOutage, Image: image, Outage: order}
	if t, err := c.local.Service(service).Tree(image); err == nil && order.Step == host.StepTry { // the step reports the error
		q.Limit = records.SwitchLimit(t) + t.Manifest.StartLimit()
	}
	a, err := c.onService(ctx, service, q)
	return a.Result, err
}

func (c Client) Switch(ctx context.Context, service, image string) (host.Result, error) {
	a, err := c.onService(ctx, service, Request{Operation: OpSwitch, Image: image})
	return a.Result, err
}

func (c Client) Return(ctx context.Context, service, image string) (host.Result, error) {
	a, err := c.onService(ctx, service, Request{Operation: OpReturn, Image: image})
	return a.Result, err
}

func (c Client) Affordable(service string, images []string) ([]string, error) {
	return deploy.Affordable(c.local.Local, service, images)
}

func (c Client) Resume(ctx context.Context, service string) (host.Result, error) {
	a, err := c.onService(ctx, service, Request{Operation: OpResume})
	return a.Result, err
}

func (c Client) Prune(ctx context.Context, service string, keep []string) error {
	_, err := c.onService(ctx, service, Request{Operation: OpPrune, Keep: keep})
	return err
}

// DeleteBackups implements host.Backups.
func (c Client) DeleteBackups(ctx context.Context, service string, names []string) error {
	_, err := c.onService(ctx, service, Request{Operation: OpDeleteBackups, Backups: names})
	return err
}

func (c Client) Stop(ctx context.Context, service string) (host.Result, error) {
	a, err := c.onService(ctx, service, Request{Operation: OpStop})
	return a.Result, err
}

func (c Client) Start(ctx context.Context, service string) (host.Result, error) {
	a, err := c.onService(ctx, service, Request{Operation: OpStart})
	return a.Result, err
}

func (c Client) Hold(ctx context.Context, service string) error {
	_, err := c.onService(ctx, service, Request{Operation: OpHold})
	return err
}

func (c Client) HandOver(ctx context.Context, service, image string, to host.Successors) (host.Result, error) {
	q := Request{Operation: OpHandOver, Image: image, Successors: to.Addresses, Done: to.Done, MayStrand: to.MayStrand}
	a, err := c.onService(ctx, service, q)
	return a.Result, err
}
