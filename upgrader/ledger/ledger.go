package ledger

import (
	"errors"
	"time"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
)

// Records reads this member's copy of the replicated records.
type Records interface {
	View(read func(*fsm.View) error) error
}

// keepsPicture is implemented by Records that have their Picture ready, as the simulator's do.
type keepsPicture interface{ KeptPicture() Picture }

// Look returns the current Picture from the local records.
func Look(r Records) (Picture, error) {
	if r, keeps := r.(keepsPicture); keeps {
		return r.KeptPicture(), nil
	}
	return fsm.Read(r, Read)
}

// WithPast adds the upgrade history to p if the predicate fits is true for any member. Look leaves the
// history out because it is long and rarely needed.
func WithPast(r Records, p Picture, fits func(model.Member) bool) (Picture, error) {
	for _, m := range p.Members {
		if fits(m) {
			err := r.View(func(v *fsm.View) (err error) {
				p.Past, err = v.History()
				return err
			})
			return p, err
		}
	}
	return p, nil
}

// Stamp returns the current time in the records' format.
func Stamp() string { return model.Stamp(time.Now()) }

// IgnoreConflict drops a conflict error. Use it for a command that may be done already or no longer
// needed; the next read of the record shows which.
func IgnoreConflict(err error) error {
	if errors.Is(err, fsm.ErrConflict) {
		return nil
	}
	return err
}
