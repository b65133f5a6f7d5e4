package adopt

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/theseusd/theseus/host"
	"github.com/theseusd/theseus/host/deploy"
	"github.com/theseusd/theseus/host/records"
	"github.com/theseusd/theseus/internal/os/unit"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/manifest"
)

// checkHazards refuses an adoption that would break the service or lose its files. It changes nothing.
func (a adopter) checkHazards(ctx context.Context) (notes []string, err error) {
	m := a.Manifest
	h := deploy.Adoptee{Root: a.Root, Trees: records.TreesDir + "/" + a.Name, Paths: m.Paths, User: a.RunAs, Package: a.contents,
		SameVersion: manifest.SameVersion(m.Version, a.version), Distributed: map[string]bool{}}
	current, intact := a.intactTree()
	if intact {
		h.Paths = a.lacking(current)
	} else if err := deploy.CheckStrays(a.Service, current, a.earlier); err != nil {
		return nil, err
	}
	if len(h.Paths) == 0 {
		return nil, nil
	}
	// Allow writable parents if no path is new: the earlier adoption has checked those paths already.
	h.AllowWritableParent = a.allowWritableParent || !slices.ContainsFunc(h.Paths, func(path string) bool { return !slices.Contains(a.earlier.Paths, path) })
	owners, err := deploy.Distro{Root: a.Root}.Owners(ctx, h.Paths)
	if err != nil {
		return nil, fmt.Errorf("find the packages that own the files of %s: %w", a.Name, err)
	}
	for _, paths := range owners {
		for _, path := range paths {
			h.Distributed[path] = true
		}
	}
	if m.Unit != "" {
		if h.Unit, h.User, err = describeUnit(ctx, m.Unit); err != nil {
			return nil, host.Refused("%s: %v", a.Name, err)
		}
	}
	notes, err = h.Check()
	if model.KindOf(err) == model.Refused && !intact && a.earlier.Format != 0 {
		err = host.Refused("%v. Before that, run `theseus service release %s%s`, which puts all files back in their places", err, a.Name, a.RootFlag())
	}
	return notes, err
}

func describeUnit(ctx context.Context, name string) (d deploy.Unit, user string, err error) {
	u := unit.Unit{Name: name, Timeout: time.Minute}
	d.Name = name
	if d.Settings, err = u.Paths(ctx, deploy.UnitSettings...); err != nil {
		return d, "", err
	}
	if d.Processes, err = u.Processes(ctx); err != nil {
		return d, "", err
	}
	user, err = u.User(ctx)
	return d, user, err
}
