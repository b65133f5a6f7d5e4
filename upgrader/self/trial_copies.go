package self

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/theseusd/theseus/upgrader/preflight"
)

// The data directory holds two files per upgrade: the copy of the records as of the staging (or of Advance),
// and the agreement from its trial run.
const (
	copyPrefix      = "staged-"
	copySuffix      = ".db"
	agreementSuffix = ".json"
)

func (r *TrialRunner) copyOf(upgrade string) string {
	return filepath.Join(r.DataDir, copyPrefix+filepath.Base(upgrade)+copySuffix)
}

func (r *TrialRunner) agreementOf(upgrade string) string {
	if upgrade == "" {
		return ""
	}
	return strings.TrimSuffix(r.copyOf(upgrade), copySuffix) + agreementSuffix
}

// KeepCopy keeps one upgrade's copy of the records and removes all others. If upgrade is "", it also stops
// the log from retaining commands. It makes a new copy if now is true, there is none yet, and this process
// sees the upgrade for the first time.
func (r *TrialRunner) KeepCopy(upgrade string, now bool) error {
	want := ""
	if upgrade != "" {
		want = r.copyOf(upgrade)
	}
	if r.kept != nil && *r.kept == want {
		return nil
	}
	if err := r.removeCopies(want); err != nil {
		return err
	}
	if want == "" {
		if err := r.Store.Log().Release(); err != nil {
			return err
		}
	}
	r.kept = &want
	if want == "" || !now {
		return nil
	}
	_, err := os.Stat(want)
	if errors.Is(err, os.ErrNotExist) {
		r.Copy(upgrade)
		return nil
	}
	return err
}

// Copy copies the current records for an upgrade's trial runs. A failure is only logged: the trial runs then
// replay fewer commands, and say so in their results.
func (r *TrialRunner) Copy(upgrade string) {
	r.Loop.Busy(r.Limit())
	if err := r.copy(upgrade); err != nil {
		r.Log.Warn("could not keep a copy of the records for the trial run", "error", err)
	}
}

const (
	// fewCommands is a number of commands small enough to be replayed in milliseconds.
	fewCommands = 256
	// copiedPerCommand is how many bytes of records are copied in the time that one command is replayed.
	copiedPerCommand = 16 << 10
)

// Advance replaces an upgrade's copy with the current records, if the trial run passed and its replay took
// longer than a new copy would take. Later runs, such as the canary's, then replay only newer commands. If
// copying fails, the earlier copy and its commands stay.
func (r *TrialRunner) Advance(upgrade string, run preflight.TrialResult) {
	if len(run.Findings) > 0 || run.Replayed <= fewCommands {
		return
	}
	r.Loop.Busy(r.Limit())
	size, err := r.Store.RecordsSize()
	if err == nil && size < int64(run.Replayed)*copiedPerCommand {
		err = r.Store.Copy(r.copyOf(upgrade), false)
	}
	if err != nil {
		r.Log.Warn("could not renew the copy of the records for the trial run", "error", err)
	}
}

// copy copies the records, and makes the log retain later commands.
func (r *TrialRunner) copy(upgrade string) error {
	if err := r.Store.Log().Retain(replayLimit); err != nil { // retain before copying, so that no command is missed
		return err
	}
	return r.Store.Copy(r.copyOf(upgrade), false)
}

func (r *TrialRunner) removeCopies(but string) error {
	entries, err := os.ReadDir(r.DataDir)
	if err != nil {
		return fmt.Errorf("look for copies of the records: %w", err)
	}
	for _, e := range entries {
		// Ignore a leading dot, so that a partial copy left by a crash matches too.
		mine := strings.HasPrefix(strings.TrimPrefix(e.Name(), "."), copyPrefix)
		path := filepath.Join(r.DataDir, e.Name())
		if !mine || but != "" && (path == but || path == strings.TrimSuffix(but, copySuffix)+agreementSuffix) {
			continue
		}
		if err := os.Remove(path); err != nil {
			return fmt.Errorf("remove a copy of the records: %w", err)
		}
	}
	return nil
}
