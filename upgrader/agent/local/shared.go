package local

import (
	"context"
	"time"
)

// Shared lets the callers that wait for a costly question share its next answer, since many hosts ask at the same time.
type Shared[A any] struct {
	last chan datedAnswer[A] // empty while a question is in progress
}

type datedAnswer[A any] struct {
	answer A
	began  time.Time
}

// NewShared returns a Shared without an answer.
func NewShared[A any]() Shared[A] {
	s := Shared[A]{make(chan datedAnswer[A], 1)}
	s.last <- datedAnswer[A]{}
	return s
}

// Get returns the answer to a question that began after the call. The caller must not change it. An error is not shared.
func (s Shared[A]) Get(ctx context.Context, ask func(context.Context) (A, error)) (answer A, err error) {
	asked := time.Now()
	var last datedAnswer[A]
	select {
	case last = <-s.last:
	case <-ctx.Done():
		return answer, ctx.Err()
	}
	defer func() { s.last <- last }()
	if last.began.After(asked) {
		return last.answer, nil
	}
	began := time.Now()
	answer, err = ask(ctx)
	if err == nil {
		last = datedAnswer[A]{answer, began}
	}
	return answer, err
}
