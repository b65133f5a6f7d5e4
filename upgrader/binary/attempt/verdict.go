package attempt

import (
	"fmt"

	"github.com/theseusd/theseus/upgrader/binary/sidecar"
)

// Verdict is what the healer, always old code, wrote of an attempt.
type Verdict struct {
	V       int    `json:"v"`
	Upgrade string `json:"upgrade"`
	Attempt int    `json:"attempt"`
	Deaths  int    `json:"deaths"`   // unclean ends of the daemon within the attempt
	PutBack bool   `json:"put-back"` // the old executable is at the path again
	Reason  string `json:"reason"`   // of the last death or of putting back
}

// Verdict reads what the healer last wrote; found is false when there is
// nothing. It may be of an earlier attempt: compare.
func (r Records) Verdict() (v Verdict, found bool, err error) {
	found, err = r.files.Read("verdict", &v)
	return v, found, err
}

// VerdictOn is the verdict on a so far. A death is in ends before it is in the
// verdict, and whoever wrote it down may have been killed in between.
func (r Records) VerdictOn(a Attempt) (Verdict, error) {
	v, found, err := r.Verdict()
	if err != nil {
		return v, err
	}
	if !found || v.Upgrade != a.Upgrade || v.Attempt != a.Number {
		v = Verdict{V: sidecar.Version, Upgrade: a.Upgrade, Attempt: a.Number}
	}
	e, _, err := r.endsOf(a)
	if err == nil && e.Deaths > v.Deaths {
		v.Deaths = e.Deaths
		if !v.PutBack {
			v.Reason = "the cause is not known: the process that watched it ended too"
		}
	}
	return v, err
}

// PutBack is the verdict on a that the old executable is at the path again.
func (r Records) PutBack(a Attempt, reason string) error {
	return r.files.Locked(func() error {
		v, err := r.VerdictOn(a)
		if err != nil {
			return fmt.Errorf("restore the previous binary: %w", err)
		}
		v.PutBack, v.Reason = true, reason
		return r.write("verdict", v)
	})
}
