package port

import (
	"encoding/json"
	"errors"
	"fmt"
	"strings"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
)

// UnreachableError says that a member gave no answer.
type UnreachableError struct {
	Member string
	Cause  error
}

func (e *UnreachableError) Error() string {
	return fmt.Sprintf("member %s does not answer: %v", e.Member, e.Cause)
}
func (e *UnreachableError) Unwrap() error { return e.Cause }

// Unreachable identifies the error to packages that do not import this one.
func (*UnreachableError) Unreachable() {}

// NotLeaderError is of a member that was asked as leader and does not lead.
type NotLeaderError struct {
	Leader  string // who does, as far as it knows; may be empty
	InDoubt bool   // it may have appended what it was asked to while it still led, and the next leader may commit that
	Cause   error
}

func (e *NotLeaderError) Error() string { return fmt.Sprintf("it does not lead: %v", e.Cause) }

// strangerError refuses a call of somebody who is not a member.
type strangerError struct {
	cause    error
	byLeader bool // who knows; another may not have heard yet that somebody joined
}

func (e *strangerError) Error() string { return e.cause.Error() }
func (e *strangerError) Unwrap() error { return e.cause }

// failure is an error on its way between members.
type failure struct {
	Kind     model.Kind `json:"kind,omitempty"`
	Model    string     `json:"model,omitempty"`
	Key      string     `json:"key,omitempty"`
	Messages []string   `json:"messages"`

	Elsewhere bool   `json:"elsewhere,omitempty"` // the member does not lead
	Leader    string `json:"leader,omitempty"`    // who does
	InDoubt   bool   `json:"inDoubt,omitempty"`   // what was asked may be committed all the same
	Gate      bool   `json:"gate,omitempty"`      // the cluster version does not allow it yet
	Stranger  bool   `json:"stranger,omitempty"`  // the leader says that the asker is no member
}

func failureOf(err error) failure {
	f := failure{Messages: []string{err.Error()}, Gate: errors.Is(err, fsm.ErrGate)}
	var moved *NotLeaderError
	if errors.As(err, &moved) {
		f.Elsewhere, f.Leader, f.InDoubt, f.Messages = true, moved.Leader, moved.InDoubt, []string{moved.Cause.Error()}
	}
	var away *strangerError
	f.Stranger = errors.As(err, &away) && away.byLeader
	var p *model.Problem
	if errors.As(err, &p) {
		f.Kind, f.Model, f.Key, f.Messages = p.Kind, p.Model, p.Key, p.Messages
	}
	return f
}

func readFailure(path string, raw []byte) error {
	var f failure
	if err := json.Unmarshal(raw, &f); err != nil {
		return fmt.Errorf("call %s: read the error: %w", path, err)
	}
	text := strings.Join(f.Messages, "; ")
	switch {
	case f.Elsewhere:
		return &NotLeaderError{Leader: f.Leader, InDoubt: f.InDoubt, Cause: errors.New(text)}
	case f.Gate:
		return fmt.Errorf("%s: %w", strings.TrimSuffix(text, ": "+fsm.ErrGate.Error()), fsm.ErrGate)
	}
	if f.Kind == "" {
		return errors.New(text)
	}
	p := &model.Problem{Kind: f.Kind, Model: f.Model, Key: f.Key, Messages: f.Messages}
	if f.Stranger {
		return &strangerError{cause: p, byLeader: true}
	}
	return p
}
