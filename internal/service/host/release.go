package host

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"

	"github.com/theseusd/theseus/internal/crash"
	"github.com/theseusd/theseus/internal/durable"
	"github.com/theseusd/theseus/model"
)

// Release replaces the links of a service by plain files of its current version, and forgets the
// service. It restarts nothing, and finishes a release that was interrupted. The notes are for
// the operator.
func Release(ctx context.Context, root, name string) (notes []string, err error) {
	s := service{absoluteRoot(root), name}
	if !validName().MatchString(name) || !exists(s.dir()) {
		return nil, model.Problemf(model.NotFound, "no service %.64q is adopted on this host: the adopted ones are in %s", name, s.root+treesDir)
	}
	if !writable(s.dir()) {
		return nil, refused("this user cannot write to %s: release the service as root", s.dir())
	}
	unlock, err := s.lockForOperator(ctx)
	if err != nil {
		return nil, err
	}
	defer unlock()
	st, err := readOptional[state](s.file(stateFile))
	if err != nil {
		return nil, err
	}
	if st.Intent != nil {
		return nil, s.interruptedSwitch()
	}
	return s.release(ctx, false)
}

// release needs all locks. undo says that it takes back a first adoption that failed.
func (s service) release(ctx context.Context, undo bool) (notes []string, err error) {
	a, err := s.readAdoption()
	if model.KindOf(err) == model.NotFound {
		return s.sweep(nil)
	}
	if err != nil {
		return nil, err
	}
	a.Unfinished, a.PID = "release", os.Getpid()
	if err := crash.Point("release-record", func() error { return writeJSON(s.file(adoptionFile), a) }); err != nil {
		return nil, err
	}
	for _, path := range a.Paths {
		if err := crash.Point("release-file", func() error { return s.unlink(path) }); err != nil {
			return nil, fmt.Errorf("replace the link %s by plain files: %w", s.root+path, err)
		}
	}
	current, _ := s.readCurrent() // an adoption may have been killed before it had a tree
	version, keep := current.Manifest.Version, []string(nil)
	if undo {
		version = ""
	} else if current.Image != "" && slices.ContainsFunc(a.Paths, func(path string) bool { return isDir(s.root + path) }) {
		keep = []string{current.Image} // a running interpreter may have resolved the link
	}
	err = crash.Point("release-hold", func() (err error) {
		notes, err = s.liftHolds(ctx, a, version)
		return err
	})
	if err != nil {
		return nil, err
	}
	if err := crash.Point("release-done", func() error { return durable.Remove(s.file(adoptionFile)) }); err != nil {
		return nil, err
	}
	left, err := s.sweep(keep)
	return append(notes, left...), err
}

func isDir(file string) bool {
	info, err := os.Stat(file)
	return err == nil && info.IsDir()
}

// sweep deletes the directory of a service that is not adopted, except the trees in keep and those
// that processes run from: PostgreSQL, for one, loads libraries from its tree at any time.
func (s service) sweep(keep []string) (notes []string, err error) {
	keep = append(keep, s.treesInUse()...)
	if len(keep) == 0 {
		return nil, os.RemoveAll(s.dir())
	}
	entries, err := os.ReadDir(s.dir())
	for _, e := range entries {
		if !slices.Contains(keep, "sha256:"+e.Name()) {
			err = errors.Join(err, os.RemoveAll(s.file(e.Name())))
		}
	}
	return []string{fmt.Sprintf("the running service may still read files in %s: delete that directory after its next restart", s.dir())}, err
}
