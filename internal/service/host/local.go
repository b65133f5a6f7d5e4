package host

import (
	"context"
	"errors"
	"maps"
	"os"
	"slices"
	"strings"
	"syscall"

	"github.com/theseusd/theseus/internal/service/recipes"
	"github.com/theseusd/theseus/model"
)

// Local is a Host that does all work in this process, as the root helper does.
type Local struct{ config Config }

// OpenLocal returns a Local. It does no I/O.
func OpenLocal(c Config) Local {
	c.Root = absoluteRoot(c.Root)
	return Local{c}
}

func (l Local) service(name string) service { return service{l.config.Root, name} }

// Services implements Host. It needs only read access.
func (l Local) Services(context.Context) ([]Service, error) {
	dirs, err := servicesBelow(l.config.Root)
	var all []Service
	for _, s := range dirs {
		if described, listed := s.describe(); listed {
			all = append(all, described)
		}
	}
	return all, err
}

func (s service) describe() (d Service, listed bool) {
	d = Service{Name: s.name}
	a, err := s.readAdoption()
	switch d.Registered = s.registered(); {
	case d.Registered:
	case model.KindOf(err) == model.NotFound:
		return d, false
	case err == nil && a.Unfinished != "" && a.PID > 0 && !errors.Is(syscall.Kill(a.PID, 0), syscall.ESRCH):
		return d, false // adopt or release is still running
	}
	v, err := s.view()
	if err != nil {
		if !d.Registered {
			v.current, _ = s.readCurrent() // to show the version, if there is one
		}
		d.Issues = []string{err.Error()}
	} else {
		d.Issues = s.replacedLinks(slices.DeleteFunc(slices.Clone(v.Paths), s.hidden)) // Drift checks the paths that this user cannot stat
	}
	m := v.current.Manifest
	d.Version, d.Image, d.Timeout, d.Kept, d.Switching = m.Version, v.current.Image, m.Timeout, v.Kept, v.Intent != nil
	d.Failure, d.Killed, d.DebVersion = v.Failure, v.Killed, v.current.Debs.Version(m.Version)
	d.ProbeLimit, d.Threshold, d.Place = m.ProbeLimit(), m.Threshold(), Place{m.Unit, m.Paths}
	d.Packaged, d.MaxUnavailable = !v.current.Baseline && !d.Registered, m.MaxUnavailable
	d.Fronts = m.Fronts
	d.Recipe = recipes.Of(m)
	for _, name := range slices.Sorted(maps.Keys(m.Commands)) {
		d.Commands = append(d.Commands, string(name))
	}
	if d.Installed, err = s.installed(); err != nil {
		d.Issues = append(d.Issues, err.Error())
	}
	return d, true
}

// Prune implements Host. It also keeps a tree that a process still runs from.
func (l Local) Prune(ctx context.Context, name string, keep []string) error {
	s := l.service(name)
	v, err := s.view()
	if err != nil {
		return err
	}
	unlockInstall, err := s.lockInstall(ctx, installWait)
	if err != nil {
		return err
	}
	defer unlockInstall()
	// Only the records are deleted under the switch lock, so that a switch does not wait while large trees
	// are deleted.
	unlockSwitch, err := s.lockSwitch(ctx, switchLimit(v.current))
	if err != nil {
		return err
	}
	keep, err = s.retire(keep)
	unlockSwitch()
	if err != nil {
		return err
	}
	return s.deleteTrees(keep)
}

// retire removes the records of the trees that are no longer needed, and returns the images of the remaining
// trees.
func (s service) retire(keep []string) ([]string, error) {
	v, err := s.view()
	if err != nil {
		return nil, err
	}
	keep = slices.Concat(keep, []string{v.current.Image, v.Kept}, s.treesInUse())
	if v.current.Baseline {
		keep = append(keep, v.Retained...)
	}
	if v.Intent != nil {
		keep = append(keep, v.Intent.From, v.Intent.To)
	}
	images, err := s.installed()
	for _, image := range images {
		if !slices.Contains(keep, image) {
			err = errors.Join(err, s.forget(image))
		}
	}
	return keep, err
}

// deleteTrees deletes all trees except those in keep, and the remains of an interrupted install.
func (s service) deleteTrees(keep []string) error {
	entries, err := os.ReadDir(s.dir())
	for _, e := range entries {
		digest, _, _ := strings.Cut(e.Name(), ".")
		if image := "sha256:" + digest; e.Name() == scratchDir || validImage().MatchString(image) && !slices.Contains(keep, image) {
			if e.Name() == digest { // the tree's directory, which is listed before its index
				err = errors.Join(err, s.discard(image))
			} else if err == nil {
				err = os.RemoveAll(s.file(e.Name()))
			}
		}
	}
	return err
}
