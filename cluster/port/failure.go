package port

import (
	"encoding/json"
	"errors"
	"fmt"
	"strings"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
)

// UnreachableError reports that a member did not respond.
type UnreachableError struct {
	Member string
	Cause  error
}

func (e *UnreachableError) Error() string {
	return fmt.Sprintf("member %s does not answer: %v", e.Member, e.Cause)
}
func (e *UnreachableError) Unwrap() error { return e.Cause }

// NotLeaderError reports that a leader-only request reached a member that is not the leader.
type NotLeaderError struct {
	Leader  string // the leader's ID, if known
	InDoubt bool   // the entry may have been appended, and the next leader may commit it
	Cause   error
}

func (e *NotLeaderError) Error() string { return fmt.Sprintf("not the leader: %v", e.Cause) }

// notMemberError refuses a call from a non-member.
type notMemberError struct {
	cause    error
	byLeader bool // only the leader's refusal is final; a follower may not know of a recent join
}

func (e *notMemberError) Error() string { return e.cause.Error() }
func (e *notMemberError) Unwrap() error { return e.cause }

// failure is the wire form of an error.
type failure struct {
	Kind     model.Kind `json:"kind,omitempty"`
	Model    string     `json:"model,omitempty"`
	Key      string     `json:"key,omitempty"`
	Messages []string   `json:"messages"`

	Elsewhere bool   `json:"elsewhere,omitempty"` // the member is not the leader
	Leader    string `json:"leader,omitempty"`    // the leader's ID, if known
	InDoubt   bool   `json:"inDoubt,omitempty"`   // the request may still be committed
	Gate      bool   `json:"gate,omitempty"`      // the cluster version does not allow it yet
	Stranger  bool   `json:"stranger,omitempty"`  // the leader says that the caller is not a member
}

func failureOf(err error) failure {
	f := failure{Messages: []string{err.Error()}, Gate: errors.Is(err, fsm.ErrGate)}
	if moved, ok := errors.AsType[*NotLeaderError](err); ok {
		f.Elsewhere, f.Leader, f.InDoubt, f.Messages = true, moved.Leader, moved.InDoubt, []string{moved.Cause.Error()}
	}
	var away *notMemberError
	f.Stranger = errors.As(err, &away) && away.byLeader
	if p, ok := errors.AsType[*model.Problem](err); ok {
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
		return &notMemberError{cause: p, byLeader: true}
	}
	return p
}
