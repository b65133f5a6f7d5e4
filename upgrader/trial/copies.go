package trial

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
)

// The copy of the records as of the staging (or of Advance) is one file in the data directory, and what the
// trial run of the same upgrade has shown is another.
const (
	copyPrefix      = "staged-"
	copySuffix      = ".db"
	agreementSuffix = ".json"
)

func (r *Runner) copyOf(upgrade string) string {
	return filepath.Join(r.DataDir, copyPrefix+filepath.Base(upgrade)+copySuffix)
}

func (r *Runner) agreementOf(upgrade string) string {
	if upgrade == "" {
		return ""
	}
	return strings.TrimSuffix(r.copyOf(upgrade), copySuffix) + agreementSuffix
}

// KeepCopy keeps the copy for the runs of one upgrade and removes all others; with "" it also
// ends that the log retains the commands since. When an upgrade is new to this process and has
// no copy, one is made, if now is the time for that.
func (r *Runner) KeepCopy(upgrade string, now bool) error {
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
		if err := r.Records.Log().Release(); err != nil {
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

// Copy copies the records as of now for the runs of an upgrade. Without a copy these replay
// less, and say so: that is no reason to stop.
func (r *Runner) Copy(upgrade string) {
	r.Busy(r.Limit())
	if err := r.copy(upgrade); err != nil {
		r.Log.Warn("could not keep a copy of the records for the trial run", "error", err)
	}
}

const (
	// fewCommands are replayed in milliseconds.
	fewCommands = 256
	// copiedPerCommand is how many bytes of records are copied in the time that one command is replayed.
	copiedPerCommand = 16 << 10
)

// Advance replaces an upgrade's copy by the current records if the run passed, and its replay took
// longer than a copy does. Later runs, such as the canary's, then replay only later commands. If
// it fails, the earlier copy and its commands stay.
func (r *Runner) Advance(upgrade string, run Result) {
	if len(run.Findings) > 0 || run.Replayed <= fewCommands {
		return
	}
	r.Busy(r.Limit())
	size, err := r.Records.RecordsSize()
	if err == nil && size < int64(run.Replayed)*copiedPerCommand {
		err = r.Records.Copy(r.copyOf(upgrade), false)
	}
	if err != nil {
		r.Log.Warn("could not renew the copy of the records for the trial run", "error", err)
	}
}

// copy also has the log retain the commands from here.
func (r *Runner) copy(upgrade string) error {
	if err := r.Records.Log().Retain(replayLimit); err != nil { // first: nothing is missing between the two then
		return err
	}
	return r.Records.Copy(r.copyOf(upgrade), false)
}

func (r *Runner) removeCopies(but string) error {
	entries, err := os.ReadDir(r.DataDir)
	if err != nil {
		return fmt.Errorf("look for copies of the records: %w", err)
	}
	for _, e := range entries {
		// One that a crash left half written has a dot before its name.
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
