package adopt

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/theseusd/theseus/host"
	"github.com/theseusd/theseus/host/disk"
	"github.com/theseusd/theseus/host/instance"
	"github.com/theseusd/theseus/host/recipe"
	"github.com/theseusd/theseus/host/records"
	"github.com/theseusd/theseus/host/tree"
	"github.com/theseusd/theseus/internal/os/durable"
	"github.com/theseusd/theseus/internal/os/shell"
	"github.com/theseusd/theseus/internal/os/unit"
	"github.com/theseusd/theseus/model/manifest"
)

// Registration is a service that is about to be registered.
type Registration struct {
	Manifest manifest.Service
	RunAs    string // the user that runs the commands

	service records.Service
	runner  instance.Runner
	unit    string // its real name, of which the manifest may have an alias
}

// ErrAdopted is wrapped in the error for an attempt to register an adopted service.
var ErrAdopted = errors.New("is adopted on this host, so it needs no registration")

// PlanRegistration returns the registration for a manifest, or an error if this host cannot accept it, such
// as when another service has the same unit. It changes nothing, and runs no command.
func PlanRegistration(ctx context.Context, root, member string, m manifest.Service) (r Registration, err error) {
	s := records.Service{Root: disk.AbsoluteRoot(root), Name: m.Name}
	r = Registration{Manifest: m, service: s, RunAs: cmp.Or(m.User, strconv.Itoa(os.Geteuid()))}
	if disk.Exists(s.File(records.AdoptionFile)) {
		return r, fmt.Errorf("%s %w", m.Name, ErrAdopted)
	}
	if err := disk.CheckWritable(s.Root+records.EnvDir, "register the service"); err != nil {
		return r, err
	}
	if err := disk.CheckProtected(s.Root, s.EnvFile()); err != nil {
		return r, err
	}
	if info, err := os.Stat(s.Root + records.EnvDir); err == nil && info.Mode()&0o005 != 0o005 && info.Sys().(*syscall.Stat_t).Gid == 0 && s.Root == "" {
		return r, host.Refused("only root can list %s, so theseusd would not see the manifest: run `chmod 755 %[1]s`, and `chmod 600` on the env files in it", records.EnvDir)
	}
	if m.Unit != "" {
		user, err := unit.Unit{Name: m.Unit, Timeout: time.Minute}.User(ctx)
		if err != nil {
			return r, host.Refused("%s: %v", m.Name, err)
		}
		r.RunAs = cmp.Or(m.User, user)
		now, err := records.UnitOf(m).State(ctx)
		if err != nil {
			return r, err
		}
		r.unit = now.Name
	}
	others, err := records.ServicesBelow(s.Root)
	for _, other := range others {
		if v, err := other.View(); err == nil && other != s && m.Unit != "" && v.Unit == m.Unit {
			return r, host.Refused("the unit %s already belongs to the service %s: release that service first", m.Unit, other.Name)
		}
	}
	if err != nil {
		return r, err
	}
	r.runner, err = instance.NewRunner(s, r.RunAs, member)
	return r, err
}

// File returns the path of the manifest.
func (r Registration) File() string { return r.service.ManifestFile() }

// Replaces reports whether the service is already registered with a different manifest.
func (r Registration) Replaces() bool {
	old, err := r.service.ReadRegistration()
	return r.service.IsRegistered() && (err != nil || !reflect.DeepEqual(old.Manifest, r.Manifest))
}

// Try runs the probes and the check command, and returns an error if they fail. Problems with the env file,
// missing programs and a failing safe-to-stop are only warnings. It creates the directory of the env file, which
// its errors ask the operator to write.
func (r Registration) Try(ctx context.Context) (p host.Probe, warnings []string, err error) {
	m, s := r.Manifest, r.service
	if err := tree.MakeDirs(filepath.Dir(s.EnvFile())); err != nil {
		return p, nil, err
	}
	p = r.runner.Probe(ctx, m)
	if m.Unit != "" {
		now, err := records.UnitOf(m).State(ctx)
		if err != nil {
			return p, nil, err
		}
		p.AddUnit(now)
	}
	tooOld := recipe.TooOld(recipe.Of(m), p.Version)
	if tooOld != "" && !s.IsRegistered() {
		return p, nil, host.Refused("%s cannot be registered: %s; upgrade it, or register it with a manifest of your own", m.Name, tooOld)
	}
	why := cmp.Or(p.Reason, p.NoVersion)
	if why == "" {
		why = r.runner.Run(ctx, m, manifest.Check, "THESEUS_NEW="+s.Root).Failure
	}
	missing := r.runner.MissingPrograms(ctx, m, s.Root)
	switch {
	case why != "" && len(missing) > 0:
		return p, nil, host.Refused("%s fails its probes: %s; %s", m.Name, why, strings.Join(missing, "; "))
	case strings.Contains(why, s.EnvFile()):
		return p, nil, host.Refused("%s fails its probes: %s", m.Name, why)
	case why != "":
		return p, nil, host.Refused("%s fails its probes: %s. Its commands read addresses and passwords from %s", m.Name, why, s.EnvFile())
	}
	warnings = append(shell.EnvWarnings(s.EnvFile()), missing...)
	if tooOld != "" {
		warnings = append(warnings, tooOld)
	}
	warnings = append(warnings, r.runner.DrainWarnings(ctx, m)...)
	if failure := r.runner.Run(ctx, m, manifest.SafeToStop).Failure; failure != "" {
		warnings = append(warnings, m.Name+" could not spare this instance now: "+failure)
	}
	return p, warnings, ctx.Err()
}

// ClientNotes describes the steps of a client that no turn could try.
func (r Registration) ClientNotes(ctx context.Context) []string {
	return manifest.FewNotes(r.runner.TryClients(ctx, r.Manifest, manifest.CheckSelection{}).Notes())
}

// Register writes the manifest, and returns notes for the operator.
func (r Registration) Register(ctx context.Context) (notes []string, err error) {
	if err := tree.MakeDirs(filepath.Dir(r.File())); err != nil {
		return nil, err
	}
	if err := exemptUnit(r.service, r.unit); err != nil {
		return nil, err
	}
	if usesHelper(r.service) {
		notes = records.StartHelper(ctx) // theseusd probes through the helper as soon as it sees the manifest
	}
	if err := durable.WriteBytes(r.File(), 0o644, r.Manifest.FormatRegistered()); err != nil {
		return nil, err
	}
	if usesHelper(r.service) {
		notes = append(notes, unmanageable(r.service)...)
	}
	return notes, nil
}

// UnknownNeeds returns a warning if the manifest needs a service that this host does not have, or "".
func (r Registration) UnknownNeeds() string { return r.service.UnknownNeeds(r.Manifest) }
