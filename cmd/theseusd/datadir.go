package main

import (
	"fmt"
	"os"

	"github.com/theseusd/theseus/cluster/datadir"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/upgrader/self/binary"
)

// keepDataDir makes a process that continues a running member use that member's data directory, whatever the
// settings say now. The previous process may be of a release that does not judge edits, and the watcher and
// the supervisor never do.
func (d *daemon) keepDataDir() error {
	dir, err := d.continuedDataDir()
	if err != nil || dir == "" {
		return err
	}
	d.continues = true
	if !sameDir(dir, d.conf.DataDir) {
		d.log.Warn("keeping the data directory of the running member; to change it, stop the member and move it",
			"data-dir", dir, "setting", d.conf.DataDir)
		d.conf.DataDir = dir
		d.overridden = true
	}
	if !datadir.Known(dir) {
		return stateLost(dir)
	}
	return nil
}

// continuedDataDir returns the data directory of the member that this process continues, or "" for an ordinary
// start. After an exec the inherited lock identifies it.
func (d *daemon) continuedDataDir() (string, error) {
	if d.lockFile != nil {
		return binary.LockedDirOf(d.lockFile)
	}
	files, err := binary.RunningSidecars()
	if err != nil {
		return "", err
	}
	return attemptedDataDir(binary.AttemptsBeside(files.Executable)), nil
}

// attemptedDataDir returns the data directory of the open attempt, if its member still awaits a process. It
// returns "" if a record cannot be read, and leaves that error to the later steps of the start.
func attemptedDataDir(records binary.Attempts) string {
	a, open, err := records.Attempt()
	if err != nil || !open || !datadir.Known(a.DataDir) { // an operator may have moved the directory
		return ""
	}
	if removed, err := datadir.WasRemoved(a.DataDir); err != nil || removed {
		return ""
	}
	if _, held, err := binary.LockHolder(a.DataDir); err != nil || held { // another member may share the binary
		return ""
	}
	return a.DataDir
}

// stateLost returns the error of a re-executed member that finds no state.
func stateLost(dir string) error {
	return model.Problemf(model.Refused, "this member was re-executed, and its state in %s is missing: "+
		"refusing to create or join a cluster. Mount or restore that directory, and start the member", dir)
}

// sameDir reports whether two paths name one directory.
func sameDir(a, b string) bool {
	if a == b {
		return true
	}
	first, errFirst := os.Stat(a)
	second, errSecond := os.Stat(b)
	return errFirst == nil && errSecond == nil && os.SameFile(first, second)
}

// dataDirChanged describes an edit of data-dir. A restart alone is no remedy: the member would find no state.
func dataDirChanged(now, next string) string {
	return fmt.Sprintf("data-dir has changed from %s to %s, but the member's data has not moved: "+
		"undo the edit; or stop the member, move the directory, and start it again", now, next)
}
