package turn

import (
	"errors"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/upgrader/ledger"
)

// ownWait returns why this host, which has a host.yaml, cannot be patched, or nil. old is the wait on record.
func (w *Inventory) ownWait(old *model.PatchWait) *model.PatchWait {
	w.mu.Lock()
	defer w.mu.Unlock()
	wait := model.PatchWait{Since: ledger.Stamp()}
	switch s := w.status; {
	case s == nil: // the host was not asked yet
		return old
	case !s.Enabled && len(s.Warnings) > 0:
		wait.Cause, wait.Why = model.WaitSettings, s.Warnings[0] // the first one is about the file
	case s.Unknown != "":
		wait.Cause, wait.Why = model.WaitUnlisted, s.Unknown
	case s.OldArchive:
		wait.Cause, wait.Why = model.WaitUnlisted, s.SecurityUnknown
	default:
		return nil
	}
	wait.Why = ledger.Brief(errors.New(wait.Why))
	if old != nil && old.Cause == wait.Cause {
		wait.Since = old.Since
	}
	return &wait
}
