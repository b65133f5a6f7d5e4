package fsm

import (
	"encoding/binary"
	"errors"
	"fmt"

	bolt "go.etcd.io/bbolt"
)

// Errors that a command can return. Every member computes the same answer, and the proposer turns it into a
// message.
var (
	ErrConflict = errors.New("conflict: the record is not in the state the command asks for")
	ErrNotFound = errors.New("not found")
	ErrExists   = errors.New("already exists")
	ErrInvalid  = errors.New("invalid: the name is empty or too long")
	ErrHeld     = errors.New("held: a migration is running, and other writes are refused until it is done")
	ErrStale    = errors.New("stale: another attempt has taken over the job, or it is over")
	ErrChanged  = errors.New("changed: the record is not in the state that was confirmed")
	ErrStopped  = errors.New("this member has stopped at an entry that it cannot read")
)

// Answer is the result of a command.
type Answer struct {
	Index uint64 `json:"index"`
	Code  string `json:"code,omitempty"` // "" for success
	Lines []Line `json:"-"`              // transcript lines that the command added; set only on the applying member
	Users bool   `json:"-"`              // the command changed only user data
}

// Err returns the sentinel error for a's code, or nil.
func (a Answer) Err() error {
	if a.Code == "" {
		return nil
	}
	for code, err := range codes() {
		if code == a.Code {
			return err
		}
	}
	return fmt.Errorf("command answered %q", a.Code)
}

func codes() map[string]error {
	return map[string]error{"conflict": ErrConflict, "not-found": ErrNotFound, "exists": ErrExists, "invalid": ErrInvalid,
		"held": ErrHeld, "stale": ErrStale, "stopped": ErrStopped, "changed": ErrChanged}
}

// code returns the answer code for err. ok is false if err is an internal failure rather than the refusal of
// a command.
func code(err error) (word string, ok bool) {
	if err == nil {
		return "", true
	}
	for c, sentinel := range codes() {
		if errors.Is(err, sentinel) {
			return c, true
		}
	}
	return "", false
}

// AnswersKept is the number of request IDs that are remembered. If more commands than that are
// applied while a proposer waits, the leader must refuse its retry.
const AnswersKept = 4096

// answered looks up a request that was applied before.
func answered(tx *bolt.Tx, id string) (Answer, bool) {
	raw := tx.Bucket(bucketAnswers).Get([]byte(id))
	if len(raw) < 8 {
		return Answer{}, false
	}
	return Answer{Index: binary.BigEndian.Uint64(raw), Code: string(raw[8:])}, true
}

// remember stores an answer, and evicts the oldest beyond AnswersKept.
func remember(tx *bolt.Tx, id string, a Answer) error {
	answers, order := tx.Bucket(bucketAnswers), tx.Bucket(bucketOrder)
	n, err := order.NextSequence()
	if err != nil {
		return err
	}
	if n > AnswersKept {
		old := sequence(n - AnswersKept)
		if err := answers.Delete(order.Get(old)); err != nil {
			return err
		}
		if err := order.Delete(old); err != nil {
			return err
		}
	}
	if err := order.Put(sequence(n), []byte(id)); err != nil {
		return err
	}
	return answers.Put([]byte(id), append(sequence(a.Index), a.Code...))
}

func sequence(n uint64) []byte { return binary.BigEndian.AppendUint64(nil, n) }
