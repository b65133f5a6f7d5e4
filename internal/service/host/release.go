package host

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/theseusd/theseus/internal/crash"
	"github.com/theseusd/theseus/internal/durable"
	"github.com/theseusd/theseus/internal/service/host/hazard"
	"github.com/theseusd/theseus/internal/service/host/tree"
	"github.com/theseusd/theseus/model"
)

// Release replaces the links of a service with plain files of its current version, and forgets the service.
// It restarts nothing, and finishes a release that was interrupted. It returns notes for the operator.
func Release(ctx context.Context, root, name string) (notes []string, err error) {
	s := service{absoluteRoot(root), name}
	if validName().MatchString(name) {
		if err := s.releaseHolds(ctx); err != nil {
			return nil, err
		}
	}
	if s.registered() {
		return s.unregister(ctx)
	}
	if !validName().MatchString(name) || !exists(s.dir()) {
		return nil, model.Problemf(model.NotFound, "no service %.64q is adopted on this host, or registered: adopted ones are in %s, and registered ones in %s", name, s.root+treesDir, s.root+envDir)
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
	return s.release(ctx, false, nil)
}

// release does the work of Release. The caller holds all locks. undo is true if it reverses a failed first
// adoption. The trees in keep are not deleted.
func (s service) release(ctx context.Context, undo bool, keep []string) (notes []string, err error) {
	a, err := s.readAdoption()
	if model.KindOf(err) == model.NotFound {
		return s.sweep(keep)
	}
	if err != nil {
		return nil, err
	}
	current, _ := s.readCurrent() // an adoption may have been killed before it had a tree
	if err := errors.Join(s.checkStrays(current, a), s.checkMovable(a)); err != nil {
		return nil, err
	}
	a.Unfinished, a.PID = "release", os.Getpid()
	if err := crash.Point("release-record", func() error { return writeJSON(s.file(adoptionFile), a) }); err != nil {
		return nil, err
	}
	for _, path := range a.Paths {
		if err := crash.Point("release-file", func() error { return s.unlink(path, s.file(currentLink)) }); err != nil {
			return nil, fmt.Errorf("replace the link %s by plain files: %w", s.root+path, err)
		}
	}
	version, released := "", !undo && current.Image != "" && exists(s.treeDir(current.Image))
	if released { // the service may know its files by their paths in the tree
		version, keep = current.Manifest.Version, append(a.Retained, current.Image)
	}
	err = crash.Point("release-hold", func() (err error) {
		notes, err = s.liftHolds(ctx, a, version)
		return err
	})
	if err != nil {
		return nil, err
	}
	if released && len(current.Debs.Own) > 0 && (!current.Baseline || len(notes) > 0) {
		if err := writeJSON(s.releasedDebs(), current.Debs); err != nil {
			return nil, err
		}
	}
	for _, file := range s.dropLeftovers(a.Paths) {
		notes = append(notes, file+" holds earlier files that are in use or were written to: check and delete it after the service's next restart")
	}
	if released { // so that the remaining links do not count as written files
		if _, err := tree.WriteIndex(s.treeDir(current.Image), s.index(current.Image)); err != nil {
			return nil, err
		}
	}
	if err := crash.Point("release-done", func() error { return durable.Remove(s.file(adoptionFile)) }); err != nil {
		return nil, err
	}
	left, err := s.sweep(keep)
	return append(notes, left...), err
}

// checkMovable refuses to copy files to another file system while a process writes to them.
func (s service) checkMovable(a adoption) error {
	for _, path := range a.Paths {
		real, err := filepath.EvalSymlinks(s.root + path)
		if err != nil || !s.linked(path) || mountOf(real) == mountOf(filepath.Dir(s.root+path)) {
			continue
		}
		writer, err := hazard.Writer(real)
		if err != nil {
			return err
		}
		if writer != "" {
			return refused("%s is on another file system than the tree of %s, so it would have to be copied, but %s: stop the service, release it, and start it again", s.root+path, s.name, writer)
		}
	}
	return nil
}

// mountOf identifies the mount of a file; before Linux 5.8, only its file system.
func mountOf(file string) [3]uint64 {
	var stat unix.Statx_t
	unix.Statx(unix.AT_FDCWD, file, 0, unix.STATX_MNT_ID, &stat)
	return [3]uint64{uint64(stat.Dev_major), uint64(stat.Dev_minor), stat.Mnt_id}
}

// sweep deletes the directory of a service that is not adopted. It keeps the trees in keep, trees that
// processes use, and trees into which files were written.
func (s service) sweep(keep []string) (notes []string, err error) {
	images, err := s.treeDirs()
	for _, image := range images {
		if !slices.Contains(keep, image) && !hazard.Used(realPlace(s.treeDir(image))) {
			err = errors.Join(err, s.discard(image))
		}
	}
	entries, listErr := os.ReadDir(s.dir())
	used := false
	for _, e := range entries {
		switch {
		case strings.HasPrefix(e.Name(), writtenPrefix):
			notes = append(notes, s.file(e.Name())+" is an earlier tree into which files were written: save them before you delete it")
		case validImage().MatchString("sha256:" + strings.TrimSuffix(e.Name(), ".index")):
			used = used || e.IsDir()
		default:
			err = errors.Join(err, os.RemoveAll(s.file(e.Name())))
		}
	}
	if err = errors.Join(err, listErr); used {
		return append(notes, fmt.Sprintf("the running service may still read files in %s: after its next restart, repeat `theseus service release %s%s` to delete them", s.dir(), s.name, s.rootFlag())), err
	}
	if err == nil && len(notes) == 0 {
		err = errors.Join(os.RemoveAll(s.dir()), os.RemoveAll(s.needrestartFile()))
	}
	return notes, err
}
