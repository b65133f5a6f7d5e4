package attempt

import (
	"errors"

	"github.com/theseusd/theseus/upgrader/binary/sidecar"
)

// ends says how the daemons of one attempt ended, so that each end is judged
// once: by the watcher, which sees it, or by Heal at the next supervised start,
// whoever comes first. It lies beside the executable, written by old code only.
type ends struct {
	V       int    `json:"v"`
	Upgrade string `json:"upgrade"`
	Attempt int    `json:"attempt"`
	Kernel  string `json:"kernel"` // boot id when the last daemon was started
	Starts  int    `json:"starts"` // by the supervisor, each announced to Heal
	Judged  int    `json:"judged"` // ends; daemon n, from 0, is judged when this is more than n
	Deaths  int    `json:"deaths"` // the unclean ones among them
}

// Unnumbered is a daemon that was dead before anyone knew which one it was: Heal,
// where it is called, judges it.
const Unnumbered = -1

// endsOf are the ends within a so far; asked is false when no supervisor calls Heal.
func (r Records) endsOf(a Attempt) (e ends, asked bool, err error) {
	found, err := r.files.Read("ends", &e)
	if err != nil {
		return e, false, err
	}
	if !found || e.Upgrade != a.Upgrade || e.Attempt != a.Number {
		return ends{V: sidecar.Version, Upgrade: a.Upgrade, Attempt: a.Number, Kernel: a.Kernel}, false, nil
	}
	return e, e.Starts > 0, nil
}

// Starts is how many daemons the supervisor has announced within a: the last of them
// has this number.
func (r Records) Starts(a Attempt) (int, error) {
	e, _, err := r.endsOf(a)
	return e.Starts, err
}

// Judge counts the death of daemon number within a. Nothing is counted if Heal was
// called since, or will be: judged is false.
func (r Records) Judge(a Attempt, number int, how string) (v Verdict, judged bool, err error) {
	err = r.files.Locked(func() error {
		e, asked, err := r.endsOf(a)
		if err != nil {
			return err
		}
		if asked && e.Judged > number {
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

// countDeath writes one more death down: first in e, so that a kill in between makes
// nobody count it again.
func (r Records) countDeath(a Attempt, e ends, how string) (Verdict, error) {
	v, err := r.VerdictOn(a)
	if err != nil {
		return v, err
	}
	e.Deaths = v.Deaths + 1
	if err := r.write("ends", e); err != nil {
		return v, err
	}
	v.Deaths = e.Deaths
	if !v.PutBack { // else its reason stands: this one was started before
		v.Reason = how
	}
	return v, r.write("verdict", v)
}

// Announce judges the end of the daemon before this start, and notes the start.
// Only the end of a new executable counts, one without a last word, and within
// one life of the kernel: whatever ran before a reboot ended by that.
func (r Records) Announce(a Attempt, isNew bool) (v Verdict, err error) {
	kernel, err := Boot()
	if err != nil {
		return v, err
	}
	err = r.files.Locked(func() error {
		e, _, err := r.endsOf(a)
		if err != nil {
			return err
		}
		if v, err = r.VerdictOn(a); err != nil {
			return err
		}
		died := isNew && e.Judged <= e.Starts && e.Kernel == kernel && !r.ended(a)
		e.Kernel, e.Starts = kernel, e.Starts+1
		e.Judged = e.Starts
		if died {
			v, err = r.countDeath(a, e, "the cause is not known: its supervisor restarted it")
		} else {
			err = r.write("ends", e)
		}
		return errors.Join(err, r.files.Drop("stopped")) // it was about the one before
	})
	return v, err
}
