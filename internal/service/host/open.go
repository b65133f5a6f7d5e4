package host

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/netip"
	"os"

	"golang.org/x/sys/unix"

	"github.com/theseusd/theseus/internal/service/host/shell"
	"github.com/theseusd/theseus/internal/service/manifest"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/staging"
)

// Config describes the host of a member.
type Config struct {
	Root   string // the prefix of every host path; "" for none
	Member string // the member's name, for THESEUS_MEMBER
	// Trust decides whose packages are accepted for a service that has no pinned keys. If it is
	// nil, none are. The root helper never uses it.
	Trust func() (staging.Trust, error)
	// Daemon is the process ID of theseusd; 0 means this process.
	Daemon int
}

// Open returns the Host of a member. The Host manages a service in this process if this user has the
// permissions, and otherwise through the root helper. Open does no I/O.
func Open(c Config) Host { return router{OpenLocal(c)} }

// router chooses between this process and the helper, for each call.
type router struct{ local Local }

// manager is the part of Host that concerns one service.
type manager interface {
	Drift(ctx context.Context, service string) ([]string, error)
	Probe(ctx context.Context, service string) (Probe, error)
	Inspect(ctx context.Context, service, image string) (Inspection, error)
	Log(ctx context.Context, service string) (string, error)
	Run(ctx context.Context, service, image string, c manifest.Command) (Result, error)
	Switch(ctx context.Context, service, image string) (Result, error)
	Resume(ctx context.Context, service string) (Result, error)
	Prune(ctx context.Context, service string, keep []string) error
	FollowKeys(ctx context.Context, service string, lists []model.KeyList) error
	Stop(ctx context.Context, service string) (Result, error)
	Start(ctx context.Context, service string) (Result, error)
	Hold(ctx context.Context, service string) error
	HandOver(ctx context.Context, service, image string, successors []netip.Addr, done int) (Result, error)
}

func writable(dir string) bool { return unix.Access(dir, unix.W_OK|unix.X_OK) == nil }

// checkDirectAccess returns an error if this process cannot manage a service without the root helper.
func (s service) checkDirectAccess(a adoption) error {
	user, err := shell.LookupUser(a.RunAs)
	switch {
	case a.Unit != "" && os.Geteuid() != 0:
		return fmt.Errorf("it runs as the unit %s", a.Unit)
	case !writable(s.stateDir()):
		return fmt.Errorf("theseusd cannot write to %s", s.stateDir())
	case err == nil && !user.Reachable():
		return fmt.Errorf("its commands run as the user %s", user.Name)
	}
	return nil
}

func (r router) manager(name string) manager {
	s := r.local.service(name)
	if a, err := s.permission(); err != nil || s.checkDirectAccess(a) == nil {
		return r.local // ignore the error here: the local call reports it
	}
	limit := installWait
	images, _ := s.installed()
	for _, image := range images {
		t, _ := s.tree(image)
		limit = max(limit, 2*switchLimit(t))
	}
	return remote{r.local.config, limit}
}

func (r router) Services(ctx context.Context) ([]Service, error) {
	all, err := r.local.Services(ctx)
	for i := range all {
		if err := r.checkHelper(ctx, r.local.service(all[i].Name)); err != nil {
			all[i].Issues = append(all[i].Issues, err.Error())
		}
	}
	return all, err
}

// checkHelper returns an error if a service needs the root helper and cannot be managed through it.
func (r router) checkHelper(ctx context.Context, s service) error {
	a, err := s.permission()
	if err != nil {
		return nil
	}
	denied := s.checkDirectAccess(a)
	if denied == nil {
		return nil
	}
	conn, err := remote{config: r.local.config}.dial(ctx)
	if err != nil {
		return fmt.Errorf("%s needs the root helper, because %v; %w", s.name, denied, err)
	}
	conn.Close()
	if len(a.Keys) == 0 && !s.registered() {
		return errors.New(s.noKeys())
	}
	return nil
}

func (r router) Install(ctx context.Context, pkg io.ReaderAt, size int64, lists []model.KeyList) error {
	all, err := r.local.offer(ctx, pkg, size, lists)
	if err != nil {
		return err
	}
	here, there := all, all
	here.Services, there.Services = nil, nil
	for _, name := range all.Services {
		if _, far := r.manager(name).(remote); far {
			there.Services = append(there.Services, name)
		} else {
			here.Services = append(here.Services, name)
		}
	}
	if len(there.Services) > 0 {
		if err := (remote{r.local.config, 2 * installWait}).install(ctx, there, pkg, size); err != nil {
			return err
		}
	}
	return r.local.InstallOffer(ctx, here)
}

func (r router) Drift(ctx context.Context, service string) ([]string, error) {
	return r.manager(service).Drift(ctx, service)
}

func (r router) Probe(ctx context.Context, service string) (Probe, error) {
	return r.manager(service).Probe(ctx, service)
}

func (r router) Inspect(ctx context.Context, service, image string) (Inspection, error) {
	return r.manager(service).Inspect(ctx, service, image)
}

func (r router) Log(ctx context.Context, service string) (string, error) {
	return r.manager(service).Log(ctx, service)
}

func (r router) Present(ctx context.Context, at Place) string { return r.local.Present(ctx, at) }

func (r router) Run(ctx context.Context, service, image string, c manifest.Command) (Result, error) {
	if c == manifest.Check {
		if err := r.local.service(service).checkTree(ctx, image); err != nil {
			return Result{}, err
		}
	}
	return r.manager(service).Run(ctx, service, image, c)
}

func (r router) Switch(ctx context.Context, service, image string) (Result, error) {
	return r.manager(service).Switch(ctx, service, image)
}

func (r router) Resume(ctx context.Context, service string) (Result, error) {
	return r.manager(service).Resume(ctx, service)
}

func (r router) Prune(ctx context.Context, service string, keep []string) error {
	return r.manager(service).Prune(ctx, service, keep)
}
