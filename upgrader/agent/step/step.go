// Package step has the errors by which a step of a turn says what follows: the undo, the next step, or another try.
package step

import (
	"errors"
	"strings"

	"github.com/theseusd/theseus/host"
	"github.com/theseusd/theseus/internal/testrig/crash"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/upgrader/ledger"
)

// Failure is the error of a command or check that ran and did not pass. It can end a turn. Any
// other error means that the step could not be carried out, and is retried.
type Failure string

func (f Failure) Error() string { return string(f) }

// Detailed is a Failure with the parts that a run records or leaves out separately.
type Detailed struct {
	Cause  string
	Remedy string // an undo makes it needless
	model.Fault
}

// DetailsOf returns the parts of a failure.
func DetailsOf(err error) Detailed {
	if d, detailed := err.(Detailed); detailed { // a wrapped one has more text than its parts
		return d
	}
	return Detailed{Cause: err.Error()}
}

// Reason returns the text without the logs.
func (d Detailed) Reason() string {
	if d.Remedy == "" {
		return d.Cause
	}
	return d.Cause + "; " + d.Remedy
}

func (d Detailed) Error() string { return d.Reason() + d.Quoted() }

func (d Detailed) Unwrap() error { return Failure(d.Cause) }

type retry struct{ error }

// Retry returns an error that repeats its step even if err is a failure, as that of a gate before the turn is claimed.
func Retry(err error) error { return retry{err} }

// Blameless wraps a failure that the new version on this host has not caused.
func Blameless(err error) error { return blameless{err} }

// IsBlameless reports whether err comes from Blameless.
func IsBlameless(err error) bool { return errors.As(err, new(blameless)) }

type blameless struct{ error }

func (b blameless) Unwrap() error { return b.error }

// Ending is the result of a step that moves the turn on.
type Ending struct {
	To                   model.Step
	Reason               string
	Blame, LeftUnhealthy bool // see fsm.TurnStep
	Fault                model.Fault
	Work                 string // clauses for the transcript that repeat the fields of model.HostWork
}

func (e Ending) Error() string { return strings.TrimSuffix(string(e.To)+": "+e.Text(), ": ") }

// Text returns the reason with all details.
func (e Ending) Text() string { return e.Reason + e.Fault.Quoted() + e.Work }

// IsFailure reports whether err is or wraps a Failure.
func IsFailure(err error) bool { return errors.As(err, new(Failure)) }

// Retryable reports whether err is an error other than a failure.
func Retryable(err error) bool { return err != nil && !IsFailure(err) }

// FailureOf returns text as a failure, or nil if text is empty.
func FailureOf(text string) error {
	if text == "" {
		return nil
	}
	return Failure(text)
}

// ResultError returns the error of a call to the host, or else the failure in its result.
func ResultError(r host.Result, err error) error {
	if err != nil {
		return err
	}
	return FailureOf(r.Failure)
}

// AtCrashPoint is like crash.Point, but reaches the crash point after the effect even if the effect returns a
// failure.
func AtCrashPoint(name string, effect func() error) (err error) {
	crash.Point(name, func() error {
		if err = effect(); IsFailure(err) {
			return nil
		}
		return err
	})
	return err
}

// FinalIfRefused turns a refusal into a failure, because a retry would be refused too.
func FinalIfRefused(err error) error {
	if problem := model.KindOf(err); problem == model.Refused || problem == model.NotFound {
		return Failure(ledger.Brief(err))
	}
	return err
}
