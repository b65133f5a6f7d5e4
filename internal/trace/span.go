package trace

import (
	"context"
	"encoding/hex"
	"time"
)

// Kind is the role of a process in a span.
type Kind int

// The kinds of spans.
const (
	Internal Kind = iota
	Server        // handles a request from another process
	Client        // sends a request to another process
)

// Span is a timed operation. It holds no queries or headers, which may contain secrets.
type Span struct {
	Place
	Kind       Kind
	Name       string
	Start, End time.Time
	Attributes []Attribute
	Failed     bool
	Failure    string // the error text, if known
}

// Attribute is a key and value attached to a span.
type Attribute struct {
	Key   string
	Value any // string or int
}

// Recorded reports whether p has a recorder.
func (p Place) Recorded() bool { return p.recorder != nil }

// Parent returns the ID of the parent span, or "".
func (p Place) Parent() string {
	if p.parent == [8]byte{} {
		return ""
	}
	return hex.EncodeToString(p.parent[:])
}

// Record passes s to its recorder, if any.
func (s Span) Record() {
	if s.recorder != nil {
		s.recorder.Take(s)
	}
}

// Start begins a child of the span in ctx. If that span is not recorded, it returns ctx and nil.
func Start(ctx context.Context, kind Kind, name string) (context.Context, *Span) {
	at, ok := Of(ctx)
	if !ok || at.recorder == nil {
		return ctx, nil
	}
	s := &Span{Place: at.child(), Kind: kind, Name: name, Start: time.Now()}
	return With(ctx, s.Place), s
}

// Unrecorded returns ctx with sampling turned off, for operations so frequent that they would swamp the
// trace.
func Unrecorded(ctx context.Context) context.Context {
	at, ok := Of(ctx)
	if !ok || at.flags&sampled == 0 {
		return ctx
	}
	at.flags, at.recorder = at.flags&^sampled, nil
	return With(ctx, at)
}

// Set adds an attribute. s may be nil.
func (s *Span) Set(key, value string) {
	if s != nil {
		s.Attributes = append(s.Attributes, Attribute{key, value})
	}
}

// Done ends s with the outcome err, and records it. s may be nil.
func (s *Span) Done(err error) {
	if s == nil {
		return
	}
	s.End = time.Now()
	if err != nil {
		s.Failed, s.Failure = true, err.Error()
	}
	s.Record()
}
