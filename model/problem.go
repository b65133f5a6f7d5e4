package model

import (
	"errors"
	"fmt"
	"strings"
)

// Kind classifies an error. The API maps each kind to one HTTP status, and the CLI to one exit
// code.
type Kind string

const (
	Malformed    Kind = "malformed"    // 400: the request cannot be parsed
	Unauthorized Kind = "unauthorized" // 401: missing or invalid login
	Forbidden    Kind = "forbidden"    // 403: logged in, but not allowed
	NotFound     Kind = "not-found"    // 404
	Conflict     Kind = "conflict"     // 409: not possible in the current state
	TooLarge     Kind = "too-large"    // 413: over a limit
	Refused      Kind = "refused"      // 422: well-formed but unacceptable
	Unavailable  Kind = "unavailable"  // 503: no leader, draining or starting
)

// Problem is an error meant for users. Each message names the operation, its object, the cause and
// any remedy. The code that enforces a rule creates the Problem, and callers pass it up unchanged.
type Problem struct {
	Kind     Kind
	Model    string   // the collection, such as "profiles"; may be empty
	Key      string   // the object's key; may be empty
	Messages []string // at least one
	Awaits   string   // see Error.Awaits
}

// Problemf returns a Problem with one message. %w formats as in fmt.Errorf, but does not wrap the
// cause.
func Problemf(kind Kind, format string, args ...any) *Problem {
	return &Problem{Kind: kind, Messages: []string{fmt.Errorf(format, args...).Error()}}
}

// About sets the problem's Model and Key, and returns p.
func (p *Problem) About(model, key string) *Problem {
	p.Model, p.Key = model, key
	return p
}

func (p *Problem) Error() string { return strings.Join(p.Messages, "; ") }

// KindOf returns the kind of the first Problem in err's chain, or "".
func KindOf(err error) Kind {
	var p *Problem
	if errors.As(err, &p) {
		return p.Kind
	}
	return ""
}

// Error is the body of every response of status 400 or above, in Digital Rebar's format. Code is
// the HTTP status.
type Error struct {
	Model    string
	Key      string
	Type     string
	Messages []string
	Code     int
	// Awaits says what a staging waits for, as in "n3 to verify its copy". Only a 404 about "uploads" may have it.
	Awaits string `json:",omitempty"`
}

func (e *Error) Error() string { return strings.Join(e.Messages, "; ") }
