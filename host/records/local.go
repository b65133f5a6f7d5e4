package records

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"os"
	"slices"
	"syscall"

	"github.com/theseusd/theseus/host"
	"github.com/theseusd/theseus/host/disk"
	"github.com/theseusd/theseus/host/recipe"
	"github.com/theseusd/theseus/internal/lists"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/manifest"
)

// Local is a Host that does all work in this process, as the root helper does.
type Local struct{ host.Config }

// OpenLocal returns a Local. It does no I/O.
func OpenLocal(c host.Config) Local {
	c.Root = disk.AbsoluteRoot(c.Root)
	return Local{c}
}

func (l Local) Service(name string) Service { return Service{l.Root, name} }

// Services implements host.Host. It needs only read access.
func (l Local) Services(_ context.Context, only ...string) ([]host.Service, error) {
	dirs, err := ServicesBelow(l.Root)
	var all []host.Service
	for _, s := range dirs {
		if len(only) > 0 && !slices.Contains(only, s.Name) {
			continue
		}
		if described, listed := s.describe(); listed {
			all = append(all, described)
		}
	}
	return all, err
}

func (s Service) describe() (d host.Service, listed bool) {
	d = host.Service{Name: s.Name}
	a, err := s.ReadAdoption()
	switch d.Registered = s.IsRegistered(); {
	case d.Registered:
	case model.KindOf(err) == model.NotFound:
		return d, false
	case err == nil && a.Unfinished != "" && a.PID > 0 && !errors.Is(syscall.Kill(a.PID, 0), syscall.ESRCH):
		return d, false // adopt or release is still running
	}
	v, err := s.View()
	if err != nil {
		if !d.Registered {
			v.Current, _ = s.ReadCurrent() // to show the version, if there is one
		}
		d.Issues = []string{err.Error()}
	} else {
		d.Issues = s.ReplacedLinks(lists.Without(v.Paths, s.hidden)) // Drift checks the paths that this user cannot stat
	}
	m := v.Current.Manifest
	d.Version, d.Image, d.Timeout, d.Kept, d.Switching = m.Version, v.Current.Image, m.Timeout, v.Kept, v.Intent != nil
	d.Failure, d.Killed, d.DebVersion = v.Failure, v.Killed, v.Current.Debs.Version(m.Version)
	d.ProbeLimit, d.Threshold, d.Place = m.ProbeLimit(), m.Threshold(), host.Place{Unit: m.Unit, Paths: m.Paths}
	d.Packaged, d.MaxUnavailable = !v.Current.Baseline && !d.Registered, m.MaxUnavailable
	d.Fronts = m.Fronts
	if link, err := os.Lstat(s.File(CurrentLink)); err == nil { // a registered service has none
		d.Since = model.Stamp(link.ModTime())
	}
	d.Held = s.Held(v.Adoption)
	if d.Held && !v.Stray {
		d.Hold.Origin = cmp.Or(v.Origin, d.Image)
		origin, _ := s.Tree(d.Hold.Origin) // without the tree, only its version is unknown
		d.Hold.From = origin.Manifest.Version
	}
	for _, migration := range m.Migrations {
		d.Migrations = append(d.Migrations, migration.Name)
	}
	d.Recipe = recipe.Of(m)
	drain := m.Commands[manifest.Drain]
	d.CustomDrain = drain != "" && drain != recipe.Call+d.Recipe+" drain"
	for _, name := range slices.Sorted(maps.Keys(m.Commands)) {
		d.Commands = append(d.Commands, string(name))
	}
	if d.Installed, err = s.Installed(); err != nil {
		d.Issues = append(d.Issues, err.Error())
	}
	d.Earlier = lists.Without(d.Installed, func(image string) bool { return !v.HasLeft(image) })
	return d, true
}
