package adopt

import (
	"context"
	"crypto/sha256"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"slices"

	"github.com/theseusd/theseus/host"
	"github.com/theseusd/theseus/host/deploy"
	"github.com/theseusd/theseus/host/disk"
	"github.com/theseusd/theseus/host/records"
	"github.com/theseusd/theseus/host/tree"
	"github.com/theseusd/theseus/internal/text/natural"
	"github.com/theseusd/theseus/model/manifest"
)

// This file takes the files that a host lacks from the package.

// unpack writes the package's tree to the new directory dir, and returns its links that leave the adopted paths. An
// upgrade may only repeat such links, but an adoption may make them: root has chosen this package.
func (a adopter) unpack(ctx context.Context, dir string) (links map[string]string, err error) {
	layout := tree.Layout{Root: a.Root, Paths: a.Manifest.Paths}
	err = a.readTree(func(r io.Reader) (err error) {
		layout.Links, err = layout.OutwardLinks(r)
		return err
	})
	if err == nil {
		err = a.readTree(func(r io.Reader) error { return tree.Unpack(ctx, r, dir, layout) })
	}
	if err == nil {
		err = layout.KeepPrivate("", dir)
	}
	if err != nil {
		return nil, fmt.Errorf("unpack %s %s: %w", a.Name, a.Manifest.Version, err)
	}
	return layout.Links, nil
}

// readTree passes the package's tar to read. It fails if that is not the tar whose signature the plan has verified,
// because another user may be able to write the package's file.
func (a adopter) readTree(read func(io.Reader) error) error {
	r, size, err := a.pkg.Tree(a.Name)
	if err != nil {
		return err
	}
	defer r.Close()
	if err := disk.CheckRoom(a.Dir(), size); err != nil {
		return err
	}
	sum := sha256.New()
	if err := read(io.TeeReader(r, sum)); err != nil {
		return err
	}
	if _, err := io.Copy(sum, r); err != nil {
		return err
	}
	if a.Manifest.Build(a.manifestSum, [sha256.Size]byte(sum.Sum(nil))).Image != a.packaged.Image {
		return host.Refused("the package has changed since it was verified: repeat the command")
	}
	return nil
}

// fill adds the absent ones among paths to the scratch tree, from the package. It does so only if the package has the
// running version, so that a tree never mixes two.
func (a adopter) fill(ctx context.Context, paths []string) (notes []string, err error) {
	var absent, shown []string
	for _, path := range paths {
		if slices.Contains(a.Absent, path) && !disk.Exists(deploy.ScratchTree(a.Service)+path) {
			absent = append(absent, path)
			shown = append(shown, a.Root+path)
		}
	}
	if len(absent) == 0 {
		return nil, nil
	}
	if !manifest.SameVersion(a.version, a.Manifest.Version) {
		return []string{fmt.Sprintf("not installed, because the service does not run the package's version %s: %s. "+
			"The next upgrade installs every path", a.Manifest.Version, natural.List(shown, 5))}, nil
	}
	dir := a.File(records.ScratchDir) + "/package"
	all, err := a.unpack(ctx, dir)
	if err != nil {
		return nil, err
	}
	links := map[string]string{}
	for _, path := range absent {
		to := deploy.ScratchTree(a.Service) + path
		if err := tree.MakeDirs(filepath.Dir(to)); err != nil {
			return nil, err
		}
		if err := os.Rename(dir+path, to); err != nil {
			return nil, err
		}
		for link, target := range all {
			if tree.Within(link, path) {
				links[link] = target
			}
		}
	}
	maps.Copy(a.record.Links, links)
	return append([]string{"installed from the package: " + natural.List(shown, 5)}, a.linkNotes(links)...), nil
}

// linkNotes names the package's links that leave the adopted paths, and warns of those whose targets are missing.
func (a adopter) linkNotes(links map[string]string) (notes []string) {
	var all, dangling []string
	for _, path := range slices.Sorted(maps.Keys(links)) {
		text := fmt.Sprintf("%q -> %q", a.Root+path, links[path])
		all = append(all, text)
		if _, err := os.Stat(links[path]); err != nil {
			dangling = append(dangling, text)
		}
	}
	if len(all) > 0 {
		notes = append(notes, "the package has links to files of the host: "+natural.List(all, 5))
	}
	if len(dangling) > 0 {
		notes = append(notes, "warning: this host lacks the targets of "+natural.List(dangling, 5))
	}
	return notes
}
