package adopt

import (
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"os"
	"slices"

	"github.com/theseusd/theseus/host"
	"github.com/theseusd/theseus/host/deploy"
	"github.com/theseusd/theseus/host/disk"
	"github.com/theseusd/theseus/host/records"
	"github.com/theseusd/theseus/host/tree"
	"github.com/theseusd/theseus/internal/testrig/crash"
)

// This file creates a service's baseline: its first tree, which is a copy of the files that are installed
// when the service is adopted.

// intactTree returns the current tree, if any, and whether it still matches the installed files.
func (a adopter) intactTree() (current records.Tree, intact bool) {
	current, err := a.ReadCurrent()
	if err != nil || a.earlier.Format == 0 {
		return records.Tree{}, false
	}
	changes, err := tree.Changes(a.TreeDir(current.Image), a.Index(current.Image))
	// An interrupted adoption may have added paths and links to neighbouring files to the tree, but not to
	// its index. Ignore those differences.
	lacking := a.lacking(current)
	changes = slices.DeleteFunc(changes, func(change tree.Change) bool {
		return a.earlier.Unfinished != "" && !slices.ContainsFunc(current.Manifest.Paths, func(path string) bool {
			return !slices.Contains(lacking, path) && tree.Within(change.Path, path)
		})
	})
	replaced := func(path string) bool { return !slices.Contains(lacking, path) && !a.Linked(path) }
	return current, err == nil && len(changes) == 0 && !slices.ContainsFunc(current.Manifest.Paths, replaced)
}

// lacking returns the paths to copy into an existing tree: those that are new in the manifest, and those that
// an interrupted adoption was adding but had not yet replaced with links.
func (a adopter) lacking(t records.Tree) (paths []string) {
	for _, path := range a.Manifest.Paths {
		if !slices.Contains(t.Manifest.Paths, path) || slices.Contains(a.earlier.Adding, path) && !a.Linked(path) {
			paths = append(paths, path)
		}
	}
	return paths
}

// capture copies the existing host paths to the scratch tree.
func (a adopter) capture(layout tree.Layout, paths []string) error {
	if err := deploy.NewScratch(a.Service); err != nil {
		return err
	}
	if err := tree.MakeDirs(deploy.ScratchTree(a.Service)); err != nil {
		return err
	}
	for _, path := range paths {
		if _, err := os.Stat(a.Root + path); errors.Is(err, os.ErrNotExist) {
			continue
		}
		if dir := layout.HiddenBy(path, disk.RealPlace(a.Dir())); dir != "" && !a.Linked(path) {
			return host.Refused("%s leads into %s, which other users cannot enter, but they could read its copy: "+
				"run `chmod o= %[1]s`, and let the service read it through its owner or group", a.Root+path, dir)
		}
		if err := layout.Capture(path, deploy.ScratchTree(a.Service)+path); err != nil {
			return fmt.Errorf("copy the files of %s: %w", a.Name, err)
		}
	}
	return nil
}

// retained returns the trees that a new baseline replaces, but that the service may still run from: the
// current tree, and trees left from an earlier adoption or from when the service was released.
func (a adopter) retained(current records.Tree) ([]string, error) {
	images, err := treeDirs(a.Service)
	return slices.DeleteFunc(images, func(image string) bool {
		return image != current.Image && disk.Exists(a.TreeDir(image)+".json")
	}), err
}

// newBaseline makes the scratch tree the current one. It holds the same files as the host paths, so the
// service sees no change. before is the current tree, if there is one.
func (a adopter) newBaseline(layout tree.Layout, before records.Tree, st records.State) (records.Tree, error) {
	t := records.Tree{Baseline: true, Manifest: a.Manifest}
	t.Manifest.Version, t.Manifest.From = a.version, ""
	if a.version == "" {
		t.Manifest.Version = before.Manifest.Version
	}
	if err := layout.LinkNeighbours(deploy.ScratchTree(a.Service)); err != nil {
		return t, err
	}
	if err := layout.CopyParents(deploy.ScratchTree(a.Service)); err != nil {
		return t, err
	}
	files, err := tree.WriteIndex(deploy.ScratchTree(a.Service), deploy.ScratchIndex(a.Service))
	if err != nil {
		return t, err
	}
	described, err := json.Marshal(t)
	if err != nil {
		return t, err
	}
	t.Image = fmt.Sprintf("sha256:%x", sha256.Sum256(append(described, files...)))
	if t.Image == before.Image {
		changes, err := tree.Changes(a.TreeDir(t.Image), a.Index(t.Image))
		_, differs, timesErr := tree.Difference(deploy.ScratchTree(a.Service), a.TreeDir(t.Image)) // compare modification times too, since the digest omits them
		if err == nil && timesErr == nil && len(changes) == 0 && !differs {
			return before, nil
		}
	}
	for slices.Contains(a.record.Retained, t.Image) { // a tree that may be in use cannot be replaced
		t.Image = fmt.Sprintf("sha256:%x", sha256.Sum256([]byte(t.Image)))
	}
	if err := crash.Point("adopt-tree", func() error { return deploy.Commit(a.Service, t.Image) }); err != nil {
		return t, err
	}
	if err := crash.Point("adopt-index", func() error { return a.WriteTree(t) }); err != nil {
		return t, err
	}
	if err := disk.WriteJSON(a.File(records.StateFile), st.Keeping("")); err != nil {
		return t, err
	}
	if err := crash.Point("adopt-current", func() error { return a.SetCurrent(t.Image) }); err != nil || before.Image == "" {
		return t, err
	}
	return t, deploy.Forget(a.Service, before.Image)
}

// amend adds this adoption's new paths and manifest to the current tree and to the tree kept for rollback.
// Both keep their image IDs, because the service keeps running from the current tree.
func (a adopter) amend(layout tree.Layout, current records.Tree, st records.State) (records.Tree, error) {
	if current.Baseline && a.version != "" {
		current.Manifest.Version = a.version
	}
	current, err := a.amendTree(layout, current)
	if err != nil || st.Kept == "" {
		return current, err
	}
	kept, err := a.Tree(st.Kept)
	if err != nil {
		return current, err
	}
	if changes, _ := tree.Changes(a.TreeDir(kept.Image), a.Index(kept.Image)); len(changes) > 0 && len(a.lacking(kept)) == 0 && a.earlier.Unfinished == "" {
		return current, a.WriteTree(a.withManifest(kept)) // keep the old index: a new one would hide the changes to the tree
	}
	if err := a.capture(layout, a.lacking(kept)); err != nil {
		return current, err
	}
	_, err = a.amendTree(layout, kept)
	return current, err
}

// amendTree moves the paths that a tree lacks from the scratch tree into it, adds links to new neighbouring
// files, and rewrites the tree's index and record.
func (a adopter) amendTree(layout tree.Layout, t records.Tree) (records.Tree, error) {
	dir := a.TreeDir(t.Image)
	lacking, t := a.lacking(t), a.withManifest(t)
	err := crash.Point("adopt-tree", func() error {
		if err := layout.LinkNeighbours(dir); err != nil { // do this first: it turns any parent of a path that is still a link into a directory
			return err
		}
		if len(lacking) > 0 { // LinkNeighbours makes a new parent readable for all
			if err := layout.CopyParents(dir); err != nil {
				return err
			}
		}
		for _, path := range lacking {
			if err := os.RemoveAll(dir + path); err != nil {
				return err
			}
			if err := os.Rename(deploy.ScratchTree(a.Service)+path, dir+path); err != nil && !errors.Is(err, os.ErrNotExist) {
				return err
			}
		}
		return nil
	})
	if err != nil {
		return t, err
	}
	return t, crash.Point("adopt-index", func() error {
		if _, err := tree.WriteIndex(dir, a.Index(t.Image)); err != nil {
			return err
		}
		if err := tree.Sync(dir); err != nil {
			return err
		}
		return a.WriteTree(t)
	})
}

// withManifest returns a tree's record with the manifest of this adoption.
func (a adopter) withManifest(t records.Tree) records.Tree {
	version, from := t.Manifest.Version, t.Manifest.From
	t.Manifest = a.Manifest
	t.Manifest.Version, t.Manifest.From = version, from
	return t
}

// recordPackaged adds to packagedFile the files of the package used for this adoption, and those of the
// package that has run until now.
func (a adopter) recordPackaged(before records.Tree) error {
	paths, err := disk.ReadOptional[[]string](a.File(deploy.PackagedFile))
	if err != nil {
		return err
	}
	if before.Image != "" && !before.Baseline {
		files, _ := deploy.RegularFiles(a.Service, before.Image) // ignore the error: adopting again is how a lost index is repaired
		paths = append(paths, files...)
	}
	paths = slices.AppendSeq(paths, maps.Keys(a.contents))
	slices.Sort(paths)
	return disk.WriteJSON(a.File(deploy.PackagedFile), slices.Compact(paths))
}

// treeDirs returns the images of all tree directories, including incomplete ones.
func treeDirs(s records.Service) (images []string, err error) {
	entries, err := os.ReadDir(s.Dir())
	for _, e := range entries {
		if image := "sha256:" + e.Name(); records.ValidImage.MatchString(image) {
			images = append(images, image)
		}
	}
	return images, err
}
