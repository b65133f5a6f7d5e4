// Package adopt carries out the commands with which root adopts, registers and releases a service.
package adopt

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/theseusd/theseus/host"
	"github.com/theseusd/theseus/host/deploy"
	"github.com/theseusd/theseus/host/disk"
	"github.com/theseusd/theseus/host/instance"
	"github.com/theseusd/theseus/host/records"
	"github.com/theseusd/theseus/host/tree"
	"github.com/theseusd/theseus/internal/os/durable"
	"github.com/theseusd/theseus/internal/os/unit"
	"github.com/theseusd/theseus/internal/testrig/crash"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/manifest"
)

// Adopt carries out a plan. It restarts nothing, can be repeated, and finishes an adoption that was
// interrupted. An adoption that fails is undone.
func (p Plan) Adopt(ctx context.Context) (done Adopted, err error) {
	a := adopter{Plan: p, Service: p.service}
	if a.runner, err = instance.NewRunner(a.Service, p.RunAs, p.Member); err != nil {
		return done, err
	}
	a.probeFirst(ctx)
	if a.Installs {
		if err := a.confirmInstall(ctx); err != nil {
			return done, err
		}
	}
	if _, err := a.ReadCurrent(); err != nil && a.unknownVersion != nil && !a.Installs {
		return done, a.unknownVersion
	}
	if err := p.checkAccess(); err != nil {
		return done, err
	}
	unlock, err := lockForOperator(ctx, a.Service)
	if err != nil {
		return done, err
	}
	defer unlock()
	if a.earlier, err = p.earlier(); err != nil { // read and check the earlier adoption again, now under the lock
		return done, err
	}
	if a.Installs && !lacksFiles(a.Service, p.Manifest.Paths) {
		return done, host.Refused(
			"%s was not installed, because its files have appeared meanwhile: repeat the command", a.Name)
	}
	saved, err := takeSnapshot(a.Service)
	if err != nil {
		return done, err
	}
	done, err = a.adopt(ctx)
	if err = errors.Join(err, os.RemoveAll(a.File(records.ScratchDir))); err != nil {
		notes, undoErr := a.undo(context.WithoutCancel(ctx), saved)
		for _, note := range notes {
			err = fmt.Errorf("%w; %s", err, note)
		}
		if undoErr != nil {
			err = fmt.Errorf("%w; undo the adoption: %w", err, undoErr)
		}
		return Adopted{}, err
	}
	// theseusd probes through the helper as soon as the adoption is finished.
	done.Notes = append(done.Notes, enableHelper(ctx, p.service)...)
	if err := a.finish(done.Image); err != nil {
		return Adopted{}, fmt.Errorf("finish the adoption of %s: %w: remove the cause, and %s", a.Name, err, a.AdoptAgain())
	}
	if held := a.RefuseAnyHold(); held != nil {
		done.Notes = append(done.Notes, held.Error())
	}
	for _, file := range slices.Sorted(maps.Keys(deploy.Leftovers(a.Service, p.Manifest.Paths))) {
		done.Notes = append(done.Notes, file+" holds files that the running service may still use, and is kept until Theseus restarts the service")
	}
	return done, nil
}

// enableHelper enables the root helper's socket, which stays off on a host without services. If that fails,
// it returns a note for the operator.
func enableHelper(ctx context.Context, s records.Service) (notes []string) {
	if !usesHelper(s) {
		return nil
	}
	if notes := unmanageable(s); notes != nil {
		return notes
	}
	return records.StartHelper(ctx)
}

func usesHelper(s records.Service) bool { return s.Root == "" && os.Geteuid() == 0 }

// unmanageable returns a note for the operator if the root helper would refuse a service.
func unmanageable(s records.Service) []string {
	if err := (records.Local{}).CheckPrivileged(s.Name); err != nil {
		return []string{"unless theseusd runs as root, it cannot manage the service yet: " + err.Error()}
	}
	return nil
}

// probeFirst records the version and the health of the service before any change.
func (a *adopter) probeFirst(ctx context.Context) {
	p := a.runner.Probe(ctx, a.Manifest)
	a.healthy = p.Healthy
	if instance.IsVersion(p.Version) {
		a.version = p.Version
		return
	}
	why := cmp.Or(p.NoVersion, fmt.Sprintf("running-version printed %q, which is not a version such as 1.2.3", p.Version))
	file := a.EnvFile()
	if !disk.Exists(filepath.Dir(file)) {
		file += " (create its directory with `mkdir -p`)"
	}
	a.unknownVersion = host.Refused("%s was not adopted, because %s: check that the service runs, and that %s has the values that this command needs",
		a.Name, why, file)
	if len(a.Absent) > 0 {
		a.unknownVersion = host.Refused("%v. To install the service from the package instead, "+
			"move away those of its paths that exist", a.unknownVersion)
	}
}

// checkAccess fails before anything is changed if this user cannot replace the paths.
func (p Plan) checkAccess() error {
	for _, path := range append([]string{records.TreesDir + "/" + p.service.Name}, p.Manifest.Paths...) {
		if err := disk.CheckWritable(filepath.Dir(p.service.Root+path), "adopt the service"); err != nil {
			return err
		}
	}
	return nil
}

// lockForOperator takes the locks that keep other adoptions, releases, installs and switches from running. It
// refuses while a switch is unfinished.
func lockForOperator(ctx context.Context, s records.Service) (unlock func(), err error) {
	if err := tree.MakeDirs(s.Dir()); err != nil {
		return nil, err
	}
	unlockHost, err := disk.Lock(ctx, s.Root+records.TreesDir+"/.lock", records.InstallWait, "another service is being adopted or released")
	if err != nil {
		return nil, err
	}
	unlockService, err := s.LockAll(ctx, time.Second)
	if err != nil {
		unlockHost()
		return nil, err
	}
	return func() { unlockService(); unlockHost() }, nil
}

// adopter does the steps of one adoption, under all locks.
type adopter struct {
	Plan
	records.Service
	runner         instance.Runner
	earlier        records.Adoption // zero in a first adoption
	version        string           // the running version
	unknownVersion error            // why version is ""
	healthy        bool             // before the adoption

	record  records.Adoption
	swapped []string // the paths that this adoption has made links
}

// adopt performs the steps that undo can reverse.
func (a *adopter) adopt(ctx context.Context) (done Adopted, err error) {
	st, err := disk.ReadOptional[records.State](a.File(records.StateFile))
	if err != nil {
		return done, err
	}
	if st.Intent != nil {
		return done, interruptedSwitch(a.Service)
	}
	if err := a.checkHold(); err != nil {
		return done, err
	}
	a.record = a.newRecord()
	if a.Installs {
		return a.install(ctx, st)
	}
	layout := tree.Layout{Root: a.Root, Paths: a.record.Paths, Links: a.record.Links}

	current, intact := a.intactTree()
	if !intact && a.version == "" && (current.Image == "" || a.earlier.Unfinished == "") {
		return done, a.unknownVersion
	}
	hazards, err := a.checkHazards(ctx)
	if err != nil {
		return done, err
	}
	doubts, err := a.checkVersion(ctx, current)
	if err != nil {
		return done, err
	}
	missing := a.record.Paths
	if intact {
		missing = a.lacking(current)
		a.record.Adding = missing
	} else if a.record.Retained, err = a.retained(current); err != nil {
		return done, err
	}
	if err := a.capture(layout, missing); err != nil {
		return done, err
	}
	filled, err := a.fill(ctx, missing)
	if err != nil {
		return done, err
	}
	holds, err := planHolds(ctx, a.Service, &a.record)
	if err != nil {
		return done, err
	}

	if err := a.writeRecord(); err != nil {
		return done, err
	}
	if err := a.recordPackaged(current); err != nil {
		return done, err
	}
	if intact {
		current, err = a.amend(layout, current, st)
	} else {
		current, err = a.newBaseline(layout, current, st)
	}
	if err != nil {
		return done, err
	}
	trial, err := a.putToUse(ctx, current, len(missing) > 0)
	if err != nil {
		return done, err
	}
	if err := crash.Point("adopt-hold", func() error { return holds.apply(ctx) }); err != nil {
		return done, err
	}
	for _, path := range a.swapped {
		if err := checkUnchanged(a.Service, path, a.TreeDir(current.Image)); err != nil {
			return done, err
		}
	}
	notes := slices.Concat(hazards, doubts, filled, trial, holds.notes)
	return Adopted{Version: current.Manifest.Version, Image: current.Image, Notes: notes}, nil
}

// checkHold refuses an adoption that would part a hold from the records of its service, or replace the tree that the
// way back needs. An adoption that only adds paths or changes keys leaves the service held.
func (a adopter) checkHold() error {
	if held := a.RefuseAnyHold(); held != nil {
		if _, intact := a.intactTree(); !intact || a.Manifest.Unit != a.earlier.Unit {
			return held
		}
		return nil
	}
	if a.Root == "" && a.Manifest.Unit != a.earlier.Unit && unit.HeldForData(a.Manifest.Unit) {
		return host.Refused("%s is kept stopped for the migration of another service: "+
			"adopt %s once that has ended; `theseus status` shows the next step", a.Manifest.Unit, a.Name)
	}
	return nil
}

func (a adopter) writeRecord() error {
	return crash.Point("adopt-record", func() error { return disk.WriteJSON(a.File(records.AdoptionFile), a.record) })
}

// putToUse tests a tree that has new files, links the paths to it, and probes the service again.
func (a *adopter) putToUse(ctx context.Context, t records.Tree, hasNew bool) (notes []string, err error) {
	if hasNew {
		if notes, err = a.tryTree(ctx, t); err != nil {
			return nil, err
		}
	}
	if err := a.linkPaths(); err != nil {
		return nil, err
	}
	more, err := a.probeAgain(ctx)
	if err != nil {
		return nil, err
	}
	return append(notes, more...), a.proveUnit(ctx, t)
}

// linkPaths replaces each host path by a link into the current tree.
func (a *adopter) linkPaths() error {
	for _, path := range a.Manifest.Paths {
		err := crash.Point("adopt-link", func() error {
			swapped, err := link(a.Service, path)
			if swapped {
				a.swapped = append(a.swapped, path)
			}
			return err
		})
		if err != nil {
			return fmt.Errorf("replace %s by a link: %w", a.Root+path, err)
		}
	}
	return nil
}

// newRecord returns the record of this adoption, marked as unfinished.
func (a adopter) newRecord() records.Adoption {
	m := a.Manifest
	record := records.Adoption{Format: records.Format, Paths: m.Paths, Unit: m.Unit, User: m.User, RunAs: a.RunAs, Keys: a.Keys, OwnKeys: a.OwnKeys,
		Links: map[string]string{}, Holds: a.earlier.Holds, Retained: a.earlier.Retained, Unfinished: "adopt"}
	if a.earlier.Format == 0 {
		record.PID = os.Getpid()
	}
	maps.Copy(record.Links, a.earlier.Links)
	return record
}

// finish moves the installed files into the current tree, and marks the record as finished.
func (a adopter) finish(image string) error {
	record, dir := a.record, a.TreeDir(image)
	for _, path := range a.swapped {
		err := crash.Point("adopt-settle", func() error {
			if record.Installs {
				return dropVacated(a.Service, path)
			}
			return settle(a.Service, path, dir, record.Links)
		})
		if err != nil {
			return err
		}
	}
	if len(a.swapped) > 0 { // index the moved files' new timestamps
		if _, err := tree.WriteIndex(dir, a.Index(image)); err != nil {
			return err
		}
	}
	if !sameKeys(record.Keys, a.earlier.Keys) { // the keys changed, and a stolen old key may have signed the stored key lists
		if err := durable.Remove(a.File(records.KeyListsFile)); err != nil {
			return err
		}
	}
	if err := errors.Join(disk.WriteJSON(a.File(records.MemberFile), a.Member), exemptFromNeedrestart(a.Service, record.Paths)); err != nil {
		return err
	}
	if a.Manifest.Commands[manifest.Backup] != "" {
		if err := tree.MakeDirs(a.Backups()); err != nil {
			return err
		}
	}
	record.Unfinished, record.PID, record.Adding = "", 0, nil
	record.Installs = false
	return crash.Point("adopt-done", func() error { return disk.WriteJSON(a.File(records.AdoptionFile), record) })
}

func interruptedSwitch(s records.Service) error {
	return model.Problemf(model.Conflict, "a switch of %s was interrupted: start theseusd, which finishes the switch; or delete %s and start the service yourself", s.Name, s.File(records.StateFile))
}
