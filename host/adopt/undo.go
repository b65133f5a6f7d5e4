package adopt

import (
	"context"
	"errors"
	"os"
	"slices"
	"strings"

	"github.com/theseusd/theseus/host/deploy"
	"github.com/theseusd/theseus/host/records"
	"github.com/theseusd/theseus/host/tree"
	"github.com/theseusd/theseus/internal/os/durable"
)

// snapshot holds a service's records as they were before an adoption.
type snapshot struct {
	files   map[string][]byte // by name
	current string            // the image of the current tree
	trees   []string          // the images of all trees, including those left from when the service was released
}

func takeSnapshot(s records.Service) (snapshot, error) {
	current, _ := s.ReadCurrent() // ignore the error: adopting again is how a lost link is repaired
	saved := snapshot{files: map[string][]byte{}, current: current.Image}
	saved.trees, _ = treeDirs(s) // the next line reports the same error
	entries, err := os.ReadDir(s.Dir())
	for _, e := range entries {
		if strings.HasSuffix(e.Name(), ".json") && err == nil {
			saved.files[e.Name()], err = os.ReadFile(s.File(e.Name()))
		}
	}
	return saved, err
}

// undo reverses a failed adoption.
func (a adopter) undo(ctx context.Context, saved snapshot) (notes []string, err error) {
	for _, path := range a.swapped {
		if err := putBack(a.Service, path); err != nil {
			return nil, err
		}
	}
	if a.earlier.Format == 0 {
		return release(ctx, a.Service, true, saved.trees)
	}
	now, err := a.ReadAdoption()
	if err != nil || now.Unfinished == "" {
		return nil, err // nothing was changed
	}
	if saved.current == "" {
		return nil, nil // keep the new tree: there was no earlier one, and the links made so far point into it
	}
	if err := a.SetCurrent(saved.current); err != nil {
		return nil, err
	}
	images, err := a.Installed()
	for _, image := range images {
		if _, known := saved.files[strings.TrimPrefix(image, "sha256:")+".json"]; !known {
			err = errors.Join(err, deploy.Forget(a.Service, image))
		} else {
			err = errors.Join(err, a.dropAdded(image))
		}
	}
	for name, content := range saved.files {
		err = errors.Join(err, durable.WriteBytes(a.File(name), 0o644, content))
	}
	// The restored record does not name the packages that this adoption has held, so no release would lift them.
	now.Holds = slices.DeleteFunc(now.Holds, func(name string) bool { return slices.Contains(a.earlier.Holds, name) })
	notes, holdErr := liftHolds(ctx, a.Service, now, "")
	return notes, errors.Join(err, holdErr)
}

// dropAdded removes the paths that this adoption has added to a tree.
func (a adopter) dropAdded(image string) error {
	t, err := a.Tree(image)
	added := slices.DeleteFunc(t.Manifest.Paths, func(path string) bool { return slices.Contains(a.earlier.Paths, path) })
	if err != nil || len(added) == 0 {
		return err
	}
	dir := a.TreeDir(image)
	for _, path := range added {
		if err := os.RemoveAll(dir + path); err != nil {
			return err
		}
	}
	if err := (tree.Layout{Root: a.Root, Paths: a.earlier.Paths}).LinkNeighbours(dir); err != nil {
		return err
	}
	_, err = tree.WriteIndex(dir, a.Index(image))
	return err
}
