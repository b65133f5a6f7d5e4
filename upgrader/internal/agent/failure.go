package agent

import (
	"errors"
	"strings"

	"github.com/theseusd/theseus/internal/host"
	"github.com/theseusd/theseus/internal/testrig/crash"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/upgrader/ledger"
)

// failure is the error of a command or check that ran and did not pass. It can end a turn. Any
// other error means that the step could not be carried out, and is retried.
type failure string

func (f failure) Error() string { return string(f) }

// retry holds an error that repeats its step even if it is a failure, as that of a gate before the turn is claimed.
type retry struct{ error }

// blameless wraps a failure that the new version on this host has not caused.
type blameless struct{ error }

func (b blameless) Unwrap() error { return b.error }

// ending is the result of a step that moves the turn on.
type ending struct {
	to                   model.Step
	reason               string
	blame, leftUnhealthy bool // see fsm.TurnStep
}

func (e ending) Error() string { return strings.TrimSuffix(string(e.to)+": "+e.reason, ": ") }

func isFailure(err error) bool { return errors.As(err, new(failure)) }

// retryable reports whether err is an error other than a failure.
func retryable(err error) bool { return err != nil && !isFailure(err) }

// failureOf returns text as a failure, or nil if text is empty.
func failureOf(text string) error {
	if text == "" {
		return nil
	}
	return failure(text)
}

// resultError returns the error of a call to the host, or else the failure in its result.
func resultError(r host.Result, err error) error {
	if err != nil {
		return err
	}
	return failureOf(r.Failure)
}

// atCrashPoint is like crash.Point, but reaches the crash point after the effect even if the effect returns a
// failure.
func atCrashPoint(name string, effect func() error) (err error) {
	crash.Point(name, func() error {
		if err = effect(); isFailure(err) {
			return nil
		}
		return err
	})
	return err
}

// finalIfRefused turns a refusal into a failure, because a retry would be refused too.
func finalIfRefused(err error) error {
	if problem := model.KindOf(err); problem == model.Refused || problem == model.NotFound {
		return failure(ledger.Brief(err))
	}
	return err
}
