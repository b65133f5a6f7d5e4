package binary

import "os"

// stopping is the daemon's notice that it is exiting on purpose.
type stopping struct {
	V       int    `json:"v"`
	Upgrade string `json:"upgrade"`
	Attempt int    `json:"attempt"`
	PID     int    `json:"pid"`
	Next    bool   `json:"next"` // the supervisor should start the installed binary
}

// Stopping tells the watcher that this process is exiting on purpose and must not be restarted. Call it first
// on SIGTERM. It does nothing if no attempt is open.
func (r Attempts) Stopping() error { return r.stopping(false) }

// Yielding tells the watcher that this process is exiting so that its supervisor starts the installed binary.
// The exit does not count as a death, and the watcher monitors the next process. Call it after Swap, instead
// of Exec. It does nothing if no attempt is open.
func (r Attempts) Yielding() error { return r.stopping(true) }

// Starting removes a stop notice left by an earlier process with the same pid, as in a restarted container,
// because it would be mistaken for this process's notice. A notice from another pid stays: the watcher may
// not have read it yet.
func (r Attempts) Starting() error {
	a, open, err := r.Attempt()
	if _, announced := r.LastWord(a, os.Getpid()); err != nil || !open || !announced {
		return err
	}
	return r.files.Drop("stopped")
}

func (r Attempts) stopping(next bool) error {
	a, open, err := r.Attempt()
	if err != nil || !open {
		return err
	}
	return r.write("stopped", stopping{SidecarVersion, a.Upgrade, a.Number, os.Getpid(), next})
}

// LastWord returns the stop notice that process pid left during attempt a. announced reports whether there is
// one, and next whether the supervisor should start another daemon.
func (r Attempts) LastWord(a Attempt, pid int) (next, announced bool) {
	var s stopping
	found, err := r.files.Read("stopped", &s)
	return s.Next, err == nil && found && s.Upgrade == a.Upgrade && s.Attempt == a.Number && s.PID == pid
}

// stoppedOnPurpose reports whether the last daemon of attempt a left a stop notice.
func (r Attempts) stoppedOnPurpose(a Attempt) bool {
	var s stopping
	found, err := r.files.Read("stopped", &s)
	return err == nil && found && s.Upgrade == a.Upgrade && s.Attempt == a.Number
}
