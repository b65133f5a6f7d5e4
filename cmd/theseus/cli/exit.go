package cli

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"slices"
	"strings"

	"github.com/theseusd/theseus/client"
	"github.com/theseusd/theseus/model"
)

// exit is one row of the table of exit codes.
type exit struct {
	code    int
	kind    string // machine-readable name of the exit code
	meaning string
	is      func(error) bool
}

// failure is the error of a failed upgrade.
type failure interface {
	error
	WentBack() bool // no member runs the new version any more
	Stuck() bool    // a rollback failed and needs an operator
}

// exits returns the table of exit codes. The first matching row applies.
func exits() []exit {
	return []exit{
		{0, "done", "done", func(err error) bool { return err == nil }},
		{130, "interrupted", "interrupted", func(err error) bool { return errors.Is(err, context.Canceled) }},
		{2, "usage", "wrong usage", as[*usageError]},
		{3, "not-found", "not found", either(
			Answered(model.NotFound, http.StatusNotFound),
			func(err error) bool { return errors.Is(err, fs.ErrNotExist) })},
		{4, "not-allowed", "not allowed", either(
			Answered(model.Unauthorized, http.StatusUnauthorized, http.StatusTooManyRequests), Answered(model.Forbidden, http.StatusForbidden))},
		{5, "unreachable", "unreachable, or no leader", either(
			as[*client.Unreachable], Answered(model.Unavailable, http.StatusServiceUnavailable))},
		{6, "conflict", "conflict, or a precondition is not met", either(
			Answered(model.Conflict, http.StatusConflict, http.StatusPreconditionFailed),
			Answered(model.Refused, http.StatusUnprocessableEntity))},
		{7, "reverted", "the upgrade was rolled back: it failed, or another operator requested it", func(err error) bool {
			var f failure
			return errors.As(err, &f) && f.WentBack()
		}},
		{8, "rollback-failed", "the rollback failed, and an operator is needed", func(err error) bool {
			var f failure
			return errors.As(err, &f) && f.Stuck()
		}},
		{124, "timeout", "timeout", either(
			func(err error) bool { return errors.Is(err, context.DeadlineExceeded) },
			Answered("", http.StatusGatewayTimeout, http.StatusRequestTimeout))},
		{1, "failure", "failure", func(error) bool { return true }},
	}
}

// ExitCode returns the exit code for err.
func ExitCode(err error) int { return exitOf(err).code }

func exitOf(err error) exit {
	all := exits()
	return all[slices.IndexFunc(all, func(e exit) bool { return e.is(err) })]
}

func exitHelp() string {
	all := exits()
	slices.SortFunc(all, func(a, b exit) int { return a.code - b.code })
	var s strings.Builder
	for _, e := range all {
		fmt.Fprintf(&s, "  %-4d%s\n", e.code, e.meaning)
	}
	return s.String()
}

func as[E error](err error) bool {
	var e E
	return errors.As(err, &e)
}

func either(all ...func(error) bool) func(error) bool {
	return func(err error) bool {
		return slices.ContainsFunc(all, func(is func(error) bool) bool { return is(err) })
	}
}

// Answered returns a predicate that matches a response with one of the status codes, or a local error of this
// kind.
func Answered(kind model.Kind, codes ...int) func(error) bool {
	return func(err error) bool {
		if e, ok := errors.AsType[*model.Error](err); ok {
			return slices.Contains(codes, e.Code)
		}
		return kind != "" && model.KindOf(err) == kind
	}
}
