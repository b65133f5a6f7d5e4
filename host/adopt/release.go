package adopt

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/theseusd/theseus/host"
	"github.com/theseusd/theseus/host/attempt"
	"github.com/theseusd/theseus/host/deploy"
	"github.com/theseusd/theseus/host/disk"
	"github.com/theseusd/theseus/host/records"
	"github.com/theseusd/theseus/host/tree"
	"github.com/theseusd/theseus/internal/os/durable"
	"github.com/theseusd/theseus/internal/os/unit"
	"github.com/theseusd/theseus/internal/testrig/crash"
	"github.com/theseusd/theseus/model"
)

// Release replaces the links of a service with plain files of its current version, and forgets the service.
// It restarts nothing, and finishes a release that was interrupted. It returns notes for the operator.
func Release(ctx context.Context, root, name string) (notes []string, err error) {
	s := records.Service{Root: disk.AbsoluteRoot(root), Name: name}
	if records.ValidName.MatchString(name) {
		if err := releaseHolds(ctx, s); err != nil {
			return nil, err
		}
	}
	if s.IsRegistered() {
		return unregister(ctx, s)
	}
	if !records.ValidName.MatchString(name) || !disk.Exists(s.Dir()) {
		return nil, model.Problemf(model.NotFound, "no service %.64q is adopted on this host, or registered: adopted ones are in %s, and registered ones in %s", name, s.Root+records.TreesDir, s.Root+records.EnvDir)
	}
	if !disk.Writable(s.Dir()) {
		return nil, host.Refused("this user cannot write to %s: release the service as root", s.Dir())
	}
	unlock, err := lockForOperator(ctx, s)
	if err != nil {
		return nil, err
	}
	defer unlock()
	st, err := disk.ReadOptional[records.State](s.File(records.StateFile))
	if err != nil {
		return nil, err
	}
	if st.Intent != nil {
		return nil, interruptedSwitch(s)
	}
	if err := attempt.CheckServiceIdle(ctx, s); err != nil {
		return nil, err
	}
	held := s.RefuseAnyHold()
	if held != nil && !st.Stray {
		return nil, held
	}
	if held != nil { // no outage needs this host, and a release is its way to another version
		if err := s.DataHold().End(ctx, unit.Unit{Name: st.Members.Own, Timeout: records.SystemdLimit}, st.Members); err != nil {
			return nil, err
		}
		defer func() {
			notes = append(notes, name+" is no longer kept from starting: install a version that fits its data before the next boot")
		}()
	}
	if a, err := s.ReadAdoption(); err == nil && a.Unit != "" && s.Root == "" { // release reports the error
		if err := unit.EndTry(a.Unit); err != nil { // an operator may have ended an outage by hand
			return nil, err
		}
	}
	return release(ctx, s, false, nil)
}

// release does the work of Release. The caller holds all locks. undo is true if it reverses a failed first
// adoption. The trees in keep are not deleted.
func release(ctx context.Context, s records.Service, undo bool, keep []string) (notes []string, err error) {
	a, err := s.ReadAdoption()
	if model.KindOf(err) == model.NotFound {
		return sweep(s, keep)
	}
	if err != nil {
		return nil, err
	}
	current, _ := s.ReadCurrent() // an adoption may have been killed before it had a tree
	if err := errors.Join(deploy.CheckStrays(s, current, a), checkMovable(s, a)); err != nil {
		return nil, err
	}
	a.Unfinished, a.PID = "release", os.Getpid()
	if err := crash.Point("release-record", func() error { return disk.WriteJSON(s.File(records.AdoptionFile), a) }); err != nil {
		return nil, err
	}
	for _, path := range a.Paths {
		if err := crash.Point("release-file", func() error { return unlink(s, path, s.File(records.CurrentLink)) }); err != nil {
			return nil, fmt.Errorf("replace the link %s by plain files: %w", s.Root+path, err)
		}
	}
	version, released := "", !undo && current.Image != "" && disk.Exists(s.TreeDir(current.Image))
	if released { // the service may know its files by their paths in the tree
		version, keep = current.Manifest.Version, append(a.Retained, current.Image)
	}
	err = crash.Point("release-hold", func() (err error) {
		notes, err = liftHolds(ctx, s, a, version)
		return err
	})
	if err != nil {
		return nil, err
	}
	if released && len(current.Debs.Own) > 0 && (!current.Baseline || len(notes) > 0) {
		if err := disk.WriteJSON(releasedDebs(s), current.Debs); err != nil {
			return nil, err
		}
	}
	for _, file := range deploy.DropLeftovers(s, a.Paths) {
		notes = append(notes, file+" holds earlier files that are in use or were written to: check and delete it after the service's next restart")
	}
	if released { // so that the remaining links do not count as written files
		if _, err := tree.WriteIndex(s.TreeDir(current.Image), s.Index(current.Image)); err != nil {
			return nil, err
		}
	}
	if err := crash.Point("release-done", func() error { return durable.Remove(s.File(records.AdoptionFile)) }); err != nil {
		return nil, err
	}
	left, err := sweep(s, keep)
	return append(notes, left...), err
}

// checkMovable refuses to copy files to another file system while a process writes to them, and to move
// them out of the mount through which a process works in them.
func checkMovable(s records.Service, a records.Adoption) error {
	for _, path := range a.Paths {
		real, err := filepath.EvalSymlinks(s.Root + path)
		if err != nil || !s.Linked(path) {
			continue
		}
		if deploy.HasWorkingProcess(real) {
			return host.Refused("%s cannot be moved back, because a sandboxed process works there: "+
				"stop the service, release it, and start it again", s.Root+path)
		}
		if mountOf(real) == mountOf(filepath.Dir(s.Root+path)) {
			continue
		}
		writer, err := deploy.WriterOf(real)
		if err != nil {
			return err
		}
		if writer != "" {
			return host.Refused("%s is on another file system than the tree of %s, so it would have to be copied, but %s: stop the service, release it, and start it again", s.Root+path, s.Name, writer)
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
func sweep(s records.Service, keep []string) (notes []string, err error) {
	images, err := treeDirs(s)
	for _, image := range images {
		if !slices.Contains(keep, image) && !deploy.InUse(disk.RealPlace(s.TreeDir(image))) {
			err = errors.Join(err, deploy.Discard(s, image))
		}
	}
	entries, listErr := os.ReadDir(s.Dir())
	used := false
	for _, e := range entries {
		switch {
		case strings.HasPrefix(e.Name(), deploy.WrittenPrefix):
			notes = append(notes, s.File(e.Name())+" is an earlier tree into which files were written: save them before you delete it")
		case records.ValidImage.MatchString("sha256:" + strings.TrimSuffix(e.Name(), ".index")):
			used = used || e.IsDir()
		default:
			err = errors.Join(err, os.RemoveAll(s.File(e.Name())))
		}
	}
	if err = errors.Join(err, listErr); used {
		return append(notes, fmt.Sprintf("the running service may still read files in %s: after its next restart, repeat `theseus service release %s%s` to delete them", s.Dir(), s.Name, s.RootFlag())), err
	}
	if err == nil && len(notes) == 0 {
		err = errors.Join(os.RemoveAll(s.Dir()), os.RemoveAll(needrestartFile(s)))
	}
	return notes, err
}

// unregister removes the manifest and the state. The env file stays.
func unregister(ctx context.Context, s records.Service) (notes []string, err error) {
	if !disk.Writable(s.Root + records.EnvDir) {
		return nil, host.Refused("this user cannot write to %s: release the service as root", s.Root+records.EnvDir)
	}
	unlock, err := lockForOperator(ctx, s)
	if err != nil {
		return nil, err
	}
	defer unlock()
	if st, _ := disk.ReadOptional[records.State](s.File(records.StateFile)); st.Stopped || st.Intent != nil { // a damaged state file must not prevent the unregistration
		notes = []string{"Theseus had stopped " + s.Name + ", and will not start it again: check that it is running"}
	}
	if err := durable.Remove(needrestartUnitFile(s)); err != nil {
		return nil, err
	}
	if err := durable.Remove(s.ManifestFile()); err != nil {
		return nil, err
	}
	left, err := sweep(s, nil)
	return append(notes, left...), err
}

// releaseHolds lets the units start again that Hold or a recipe's drain has held for a service.
func releaseHolds(ctx context.Context, s records.Service) error {
	if s.Root != "" {
		return nil
	}
	return errors.Join(unit.Release(ctx, s.Name), unit.Release(ctx, s.Name+".drain"))
}
