package host

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"time"

	"github.com/theseusd/theseus/internal/crash"
	"github.com/theseusd/theseus/internal/service/host/tree"
	"github.com/theseusd/theseus/internal/service/host/unit"
	"github.com/theseusd/theseus/internal/service/manifest"
	"github.com/theseusd/theseus/model"
)

// Adopt carries out a plan. It restarts nothing, can be repeated, and finishes an adoption that was
// interrupted. A first adoption that fails is undone.
func (p Plan) Adopt(ctx context.Context) (done Adopted, err error) {
	s := p.service
	version, unknown := p.runningVersion(ctx)
	if _, err := s.readCurrent(); err != nil && unknown != nil {
		return done, unknown
	}
	if err := p.checkAccess(); err != nil {
		return done, err
	}
	unlock, err := s.lockForOperator(ctx)
	if err != nil {
		return done, err
	}
	defer unlock()
	earlier, err := p.earlier() // again, under the lock
	if err != nil {
		return done, err
	}
	a := adopter{Plan: p, service: s, earlier: earlier, version: version, unknownVersion: unknown}
	done, err = a.adopt(ctx)
	err = errors.Join(err, os.RemoveAll(s.file(scratchDir)))
	if err != nil && earlier.Format == 0 {
		if _, undoErr := s.release(context.WithoutCancel(ctx), true); undoErr != nil {
			err = fmt.Errorf("%w; undo the adoption: %w", err, undoErr)
		}
	}
	if err == nil {
		done.Notes = append(done.Notes, p.enableHelper(ctx)...)
	}
	return done, err
}

// enableHelper enables the root helper's socket, which stays off on a host without services. It
// returns what the operator still has to do.
func (p Plan) enableHelper(ctx context.Context) (notes []string) {
	s := p.service
	if s.root != "" || os.Geteuid() != 0 {
		return nil
	}
	if err := (Local{}).CheckPrivileged(s.name); err != nil {
		return []string{"unless theseusd runs as root, it cannot upgrade the service yet: " + err.Error()}
	}
	if err := (unit.Unit{Name: HelperUnit, Timeout: time.Minute}).Enable(ctx); err != nil {
		return []string{"unless theseusd runs as root, it needs the root helper, which `theseus setup` installs: " + err.Error()}
	}
	return nil
}

func (p Plan) runningVersion(ctx context.Context) (string, error) {
	s := p.service
	r, err := s.runner(p.RunAs, p.member)
	if err != nil {
		return "", err
	}
	version, failure := r.runningVersion(ctx, p.Manifest)
	if failure == "" && !isVersion(version) {
		failure = fmt.Sprintf("running-version printed %q, which is not a version such as 1.2.3", version)
	}
	if failure != "" {
		return "", refused("%s was not adopted, because %s: check that the service runs, and that %s has the values that this command needs", s.name, failure, s.envFile())
	}
	return version, nil
}

// checkAccess fails before anything is changed if this user cannot replace the paths.
func (p Plan) checkAccess() error {
	for _, path := range append([]string{treesDir + "/" + p.service.name}, p.Manifest.Paths...) {
		dir := filepath.Dir(p.service.root + path)
		for !exists(dir) {
			dir = filepath.Dir(dir)
		}
		if !writable(dir) {
			return refused("this user cannot write to %s: adopt the service as root", dir)
		}
	}
	return nil
}

// lockForOperator excludes other adoptions and releases, installs and switches. It refuses while
// a switch is unfinished.
func (s service) lockForOperator(ctx context.Context) (unlock func(), err error) {
	if err := tree.MakeDirs(s.dir()); err != nil {
		return nil, err
	}
	unlockHost, err := lock(ctx, s.root+treesDir+"/.lock", installWait, "another service is being adopted or released")
	if err != nil {
		return nil, err
	}
	unlockService, err := s.lockAll(ctx, time.Second)
	if err != nil {
		unlockHost()
		return nil, err
	}
	return func() { unlockService(); unlockHost() }, nil
}

// adopter does the steps of one adoption, under all locks.
type adopter struct {
	Plan
	service
	earlier        adoption // zero at the first
	version        string   // that runs
	unknownVersion error    // why version is ""
}

func (a adopter) adopt(ctx context.Context) (done Adopted, err error) {
	st, err := readOptional[state](a.file(stateFile))
	if err != nil {
		return done, err
	}
	if st.Intent != nil {
		return done, a.interruptedSwitch()
	}
	record := a.newRecord()
	layout := tree.Layout{Root: a.root, Paths: record.Paths, Links: record.Links}

	// Everything that can be refused comes before the first change.
	current, intact := a.intactTree()
	if !intact && a.version == "" && (current.Image == "" || a.earlier.Unfinished == "") {
		return done, a.unknownVersion
	}
	missing := record.Paths
	if intact {
		missing = a.lacking(current)
		record.Adding = missing
	}
	if err := a.capture(layout, missing); err != nil {
		return done, err
	}
	holds, err := a.planHolds(ctx, &record)
	if err != nil {
		return done, err
	}

	if err := crash.Point("adopt-record", func() error { return writeJSON(a.file(adoptionFile), record) }); err != nil {
		return done, err
	}
	if intact {
		current, err = a.amend(layout, current, st)
	} else {
		current, err = a.newBaseline(current, st)
	}
	if err != nil {
		return done, err
	}
	if err := crash.Point("adopt-hold", func() error { return holds.apply(ctx) }); err != nil {
		return done, err
	}
	return Adopted{Version: current.Manifest.Version, Image: current.Image, Notes: holds.notes}, a.finish(record)
}

// newRecord returns the record of this adoption, marked as unfinished.
func (a adopter) newRecord() adoption {
	m := a.Manifest
	record := adoption{Format: format, Paths: m.Paths, Unit: m.Unit, User: m.User, RunAs: a.RunAs, Keys: a.Keys,
		Links: map[string]string{}, Holds: a.earlier.Holds, Unfinished: "adopt"}
	if a.earlier.Format == 0 {
		record.PID = os.Getpid()
	}
	maps.Copy(record.Links, a.earlier.Links)
	return record
}

// finish replaces the paths by links to the current tree, and marks the record as finished.
func (a adopter) finish(record adoption) error {
	for _, path := range a.Manifest.Paths {
		if err := crash.Point("adopt-link", func() error { return a.link(path) }); err != nil {
			return fmt.Errorf("replace %s by a link: %w", a.root+path, err)
		}
	}
	if a.Manifest.Commands[manifest.Backup] != "" {
		if err := tree.MakeDirs(a.backups()); err != nil {
			return err
		}
	}
	record.Unfinished, record.PID, record.Adding = "", 0, nil
	return crash.Point("adopt-done", func() error { return writeJSON(a.file(adoptionFile), record) })
}

func (s service) interruptedSwitch() error {
	return model.Problemf(model.Conflict, "a switch of %s was interrupted: start theseusd, which finishes it; or delete %s and start the service yourself", s.name, s.file(stateFile))
}
