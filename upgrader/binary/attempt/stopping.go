package attempt

import (
	"os"

	"github.com/theseusd/theseus/upgrader/binary/sidecar"
)

// stopping is the daemon's word that it ends on purpose.
type stopping struct {
	V       int    `json:"v"`
	Upgrade string `json:"upgrade"`
	Attempt int    `json:"attempt"`
	PID     int    `json:"pid"`
	Next    bool   `json:"next"` // the supervisor is to start what is at the path
}

// Stopping tells the watcher that the end of this process is wanted: nobody is
// to start it again. Call it first thing on SIGTERM; it does nothing when no
// attempt is open.
func (r Records) Stopping() error { return r.stopping(false) }

// Yielding tells the watcher that this process ends for its supervisor to start
// what is at the path now: that is no death, and the watcher follows the next.
// Call it after Swap, in the place of Exec; it does nothing when no attempt is open.
func (r Records) Yielding() error { return r.stopping(true) }

// Starting removes what an earlier process with the pid of this one has said, as in a container that
// was restarted: it would hold for this one. That of another pid may have to be read yet.
func (r Records) Starting() error {
	a, open, err := r.Attempt()
	if _, said := r.LastWord(a, os.Getpid()); err != nil || !open || !said {
		return err
	}
	return r.files.Drop("stopped")
}

func (r Records) stopping(next bool) error {
	a, open, err := r.Attempt()
	if err != nil || !open {
		return err
	}
	return r.write("stopped", stopping{sidecar.Version, a.Upgrade, a.Number, os.Getpid(), next})
}

// LastWord is what process pid said within a before it ended: that the next one is to be
// started, or that none is. said is false if it ended without.
func (r Records) LastWord(a Attempt, pid int) (next, said bool) {
	var s stopping
	found, err := r.files.Read("stopped", &s)
	return s.Next, err == nil && found && s.Upgrade == a.Upgrade && s.Attempt == a.Number && s.PID == pid
}

// ended reports whether the last daemon of a ended on purpose.
func (r Records) ended(a Attempt) bool {
	var s stopping
	found, err := r.files.Read("stopped", &s)
	return err == nil && found && s.Upgrade == a.Upgrade && s.Attempt == a.Number
}
