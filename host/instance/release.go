package instance

import (
	"maps"
	"os"
	"path/filepath"
	"slices"

	"github.com/theseusd/theseus/host/records"
	"github.com/theseusd/theseus/internal/os/child"
	"github.com/theseusd/theseus/model"
)

// This file shows a command the new release at the paths of its services. Each such path leads through the link
// "current", so the command gets a private copy of the service's directory in which only that link differs.

// releaseTree is the tree of one service in a release.
type releaseTree struct {
	records.Service
	tree    records.Tree
	current bool
}

// releaseOf returns a tree, and those of its package's other services that this host has.
func releaseOf(s records.Service, t records.Tree) (all []releaseTree, err error) {
	if t.Registered {
		return nil, nil
	}
	images := map[string]string{s.Name: t.Image}
	maps.Copy(images, t.Along)
	for _, name := range slices.Sorted(maps.Keys(images)) {
		one := releaseTree{Service: records.Service{Root: s.Root, Name: name}}
		one.tree, err = one.Tree(images[name])
		if model.KindOf(err) == model.NotFound {
			continue
		}
		if err != nil {
			return nil, err
		}
		current, err := one.ReadCurrent()
		if err != nil {
			return nil, err
		}
		one.current = current.Image == one.tree.Image
		all = append(all, one)
	}
	return all, nil
}

// releaseView returns the view in which a tree's release is installed. It is empty if this process cannot mount;
// MigrationFindings then refuses the migrations that would run old code.
func releaseView(s records.Service, t records.Tree) (view child.View, err error) {
	release, err := releaseOf(s, t)
	if err != nil {
		return nil, err
	}
	for _, one := range release {
		if one.current {
			continue
		}
		cover, err := one.cover()
		if err != nil {
			return nil, err
		}
		view = append(view, cover)
	}
	if len(view) == 0 || child.CheckView() != nil {
		return nil, nil
	}
	return view, nil
}

func (r releaseTree) cover() (child.Cover, error) {
	c := child.Cover{Dir: r.Dir(), Mode: 0o755}
	c.Links = map[string]string{records.CurrentLink: filepath.Base(r.TreeDir(r.tree.Image))}
	images, err := r.Installed()
	for _, image := range images {
		if _, err := os.Stat(r.TreeDir(image)); err == nil {
			c.Keep = append(c.Keep, filepath.Base(r.TreeDir(image)))
		}
	}
	return c, err
}

// oldFiles returns the directory of the version that a tree replaces, or has replaced. If the host no longer has that
// version, the directory does not exist: with an empty variable, $THESEUS_OLD/opt/app would name the new code.
func oldFiles(s records.Service, t records.Tree) (string, error) {
	if t.Registered {
		return s.FilesOf(t), nil
	}
	v, err := s.View()
	if err != nil {
		return "", err
	}
	candidates := []string{v.Current.Image, v.Kept}
	if s.Held(v.Adoption) { // a corrected package may follow a version that has never served
		candidates = slices.Insert(candidates, 0, v.Origin)
	}
	for _, image := range candidates {
		if image != "" && image != t.Image {
			return s.TreeDir(image), nil
		}
	}
	return s.File("no-old-version"), nil
}
