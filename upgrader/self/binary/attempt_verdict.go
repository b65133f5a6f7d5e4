package binary

import "fmt"

// Verdict is the outcome of an attempt so far. Only old code writes it: the watcher, Heal or the daemon
// before its exec.
type Verdict struct {
	V       int    `json:"v"`
	Upgrade string `json:"upgrade"`
	Attempt int    `json:"attempt"`
	Deaths  int    `json:"deaths"`   // unclean exits of the daemon within the attempt
	PutBack bool   `json:"put-back"` // the old binary has been restored
	Reason  string `json:"reason"`   // cause of the last death or of the revert
}

// Verdict reads the latest verdict, if any. It may belong to an earlier attempt, so check Upgrade and
// Attempt.
func (r Attempts) Verdict() (v Verdict, found bool, err error) {
	found, err = r.files.Read("verdict", &v)
	return v, found, err
}

// VerdictOn returns the current verdict on attempt a. It also reads the exit log, in case a process was
// killed after writing that log but before writing the verdict.
func (r Attempts) VerdictOn(a Attempt) (Verdict, error) {
	v, found, err := r.Verdict()
	if err != nil {
		return v, err
	}
	if !found || v.Upgrade != a.Upgrade || v.Attempt != a.Number {
		v = Verdict{V: SidecarVersion, Upgrade: a.Upgrade, Attempt: a.Number}
	}
	e, _, err := r.readExits(a)
	if err == nil && e.Deaths > v.Deaths {
		v.Deaths = e.Deaths
		if !v.PutBack {
			v.Reason = "the cause is not known: the watcher process ended too"
		}
	}
	return v, err
}

// PutBack records in the attempt's verdict that the old binary has been restored.
func (r Attempts) PutBack(a Attempt, reason string) error {
	return r.files.Locked(func() error {
		v, err := r.VerdictOn(a)
		if err != nil {
			return fmt.Errorf("restore the previous binary: %w", err)
		}
		v.PutBack, v.Reason = true, reason
		return r.write("verdict", v)
	})
}
