package binary

import "errors"

// exitLog counts the daemon's exits within one attempt, so that each is classified once: by the watcher, or
// by Heal at the next supervised start. It is a sidecar file that only old code writes.
type exitLog struct {
	V       int    `json:"v"`
	Upgrade string `json:"upgrade"`
	Attempt int    `json:"attempt"`
	Kernel  string `json:"kernel"` // boot id when the last daemon was started
	Starts  int    `json:"starts"` // supervised starts, counted by Heal
	Judged  int    `json:"judged"` // number of exits classified so far; daemon n (from 0) is among them if Judged > n
	Deaths  int    `json:"deaths"` // unclean exits among them
}

// Unnumbered replaces the number of a daemon (its position among the attempt's starts) if the daemon died
// before the watcher identified it. Under a supervisor that calls Heal, Heal counts that death.
const Unnumbered = -1

// readExits returns the exit log of a. healCalled reports whether a supervisor has called Heal.
func (r Attempts) readExits(a Attempt) (e exitLog, healCalled bool, err error) {
	found, err := r.files.Read("ends", &e)
	if err != nil {
		return e, false, err
	}
	if !found || e.Upgrade != a.Upgrade || e.Attempt != a.Number {
		return exitLog{V: SidecarVersion, Upgrade: a.Upgrade, Attempt: a.Number, Kernel: a.Kernel}, false, nil
	}
	return e, e.Starts > 0, nil
}

// Starts returns the number of supervised starts within a, which is also the number of the latest daemon.
func (r Attempts) Starts(a Attempt) (int, error) {
	e, _, err := r.readExits(a)
	return e.Starts, err
}

// Judge counts the death of the daemon with this number. If Heal has counted that death, or is going to,
// judged is false and nothing changes.
func (r Attempts) Judge(a Attempt, number int, how string) (v Verdict, judged bool, err error) {
	err = r.files.Locked(func() error {
		e, healCalled, err := r.readExits(a)
		if err != nil {
			return err
		}
		if healCalled && e.Judged > number {
			v, err = r.VerdictOn(a)
			return err
		}
		judged = true
		e.Judged = max(e.Judged, number+1)
		v, err = r.countDeath(a, e, how)
		return err
	})
	return v, judged, err
}

// countDeath records a death. It writes e before the verdict, so that a kill in between cannot cause a double
// count.
func (r Attempts) countDeath(a Attempt, e exitLog, how string) (Verdict, error) {
	v, err := r.VerdictOn(a)
	if err != nil {
		return v, err
	}
	e.Deaths = v.Deaths + 1
	if err := r.write("ends", e); err != nil {
		return v, err
	}
	v.Deaths = e.Deaths
	if !v.PutBack { // after a revert, keep the revert's reason
		v.Reason = how
	}
	return v, r.write("verdict", v)
}

// Announce records a supervised start and classifies the previous daemon's exit. The exit counts as a death
// only if the new binary is installed, no stop was announced, and the host has not rebooted.
func (r Attempts) Announce(a Attempt, isNew bool) (v Verdict, err error) {
	kernel, err := BootID()
	if err != nil {
		return v, err
	}
	err = r.files.Locked(func() error {
		e, _, err := r.readExits(a)
		if err != nil {
			return err
		}
		if v, err = r.VerdictOn(a); err != nil {
			return err
		}
		died := isNew && e.Judged <= e.Starts && e.Kernel == kernel && !r.stoppedOnPurpose(a)
		e.Kernel, e.Starts = kernel, e.Starts+1
		e.Judged = e.Starts
		if died {
			v, err = r.countDeath(a, e, "the cause is not known: its supervisor restarted it")
		} else {
			err = r.write("ends", e)
		}
		return errors.Join(err, r.files.Drop("stopped")) // the stop notice belonged to the previous daemon
	})
	return v, err
}
