package host

import (
	"context"
	"io"
	"os"

	"golang.org/x/sys/unix"

	"github.com/theseusd/theseus/internal/service/host/shell"
	"github.com/theseusd/theseus/internal/service/manifest"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/staging"
)

// Config describes the host of a member.
type Config struct {
	Root   string // the directory before every host path; "" is none
	Member string // the member's name, for THESEUS_MEMBER
	// Trust decides whose packages are accepted for a service that has no pinned keys. If it is
	// nil, none are. The root helper never uses it.
	Trust func() (staging.Trust, error)
}

// Open returns the Host of a member. It manages a service in this process where this user may,
// and otherwise through the root helper. It does no I/O.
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
}

func writable(dir string) bool { return unix.Access(dir, unix.W_OK|unix.X_OK) == nil }

// needsHelper returns why this process cannot manage a service itself, or "".
func (s service) needsHelper(a adoption) string {
	user, err := shell.LookupUser(a.RunAs)
	switch {
	case a.Unit != "" && os.Geteuid() != 0:
		return "it runs as the unit " + a.Unit
	case !writable(s.dir()):
		return "theseusd cannot write to " + s.dir()
	case err == nil && !user.Reachable():
		return "its commands run as the user " + user.Name
	}
	return ""
}

func (r router) manager(name string) manager {
	s := r.local.service(name)
	if a, err := s.adopted(); err != nil || s.needsHelper(a) == "" {
		return r.local // which also reports the error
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
		if issue := r.helperIssue(ctx, r.local.service(all[i].Name)); issue != "" {
			all[i].Issues = append(all[i].Issues, issue)
		}
	}
	return all, err
}

// helperIssue returns why a service that needs the helper cannot be managed, or "".
func (r router) helperIssue(ctx context.Context, s service) string {
	a, err := s.adopted()
	if err != nil {
		return ""
	}
	why := s.needsHelper(a)
	if why == "" {
		return ""
	}
	conn, err := remote{config: r.local.config}.dial(ctx)
	if err != nil {
		return s.name + " needs the root helper, because " + why + "; " + err.Error()
	}
	conn.Close()
	if len(a.Keys) == 0 {
		return s.noKeys()
	}
	return ""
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
