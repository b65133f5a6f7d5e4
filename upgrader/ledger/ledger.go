package ledger

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
)

// proposeLimit is the timeout of one proposal.
const proposeLimit = 10 * time.Second

// Records reads this member's copy of the replicated records.
type Records interface {
	View(read func(*fsm.View) error) error
}

// Proposer commits a command and returns once it is applied locally. A repeated command gets the
// same answer and is not applied twice.
type Proposer interface {
	Propose(ctx context.Context, c fsm.Command) (fsm.Answer, error)
}

// Ledger reads the upgrade record and proposes changes to it.
type Ledger struct {
	Records
	Proposer Proposer
}

// keepsPicture is implemented by Records that have their Picture ready, as the simulator's do.
type keepsPicture interface{ KeptPicture() Picture }

// Look returns the current Picture from the local records.
func (l Ledger) Look() (p Picture, err error) {
	if r, keeps := l.Records.(keepsPicture); keeps {
		return r.KeptPicture(), nil
	}
	return fsm.Read(l, Read)
}

// WithPast adds the upgrade history to p if the predicate fits is true for any member. Look leaves the
// history out because it is long and rarely needed.
func (l Ledger) WithPast(p Picture, fits func(model.Member) bool) (Picture, error) {
	for _, m := range p.Members {
		if fits(m) {
			err := l.View(func(v *fsm.View) (err error) {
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

// Propose commits a command. A refusal is returned as an error.
func (l Ledger) Propose(ctx context.Context, op fsm.Op, body any) error {
	if err := ctx.Err(); err != nil {
		return fmt.Errorf("propose %s: %w", op, err) // propose nothing after a cancellation, because the result of interrupted work is not reliable
	}
	ctx, cancel := context.WithTimeout(ctx, proposeLimit)
	defer cancel()
	a, err := l.Proposer.Propose(ctx, fsm.New(op, body))
	if err != nil {
		return fmt.Errorf("propose %s: %w", op, err)
	}
	return a.Err()
}

// IgnoreConflict drops a conflict error. Use it for a command that may be done already or no longer
// needed; the next read of the record shows which.
func IgnoreConflict(err error) error {
	if errors.Is(err, fsm.ErrConflict) {
		return nil
	}
	return err
}
