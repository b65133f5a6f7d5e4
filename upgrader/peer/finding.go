package peer

import (
	"context"
	"errors"
	"fmt"

	"github.com/theseusd/theseus/model"
)

// Silence returns the cause of a failed call, without the wrapper that names the member.
func Silence(err error) error {
	if errors.Is(err, context.Canceled) {
		return errors.New("it has stopped answering")
	}
	if cause := errors.Unwrap(err); cause != nil {
		return cause
	}
	return err
}

// Finding returns the finding for a failed health check: the member's own reason, or that it does not answer,
// with a remedy.
func Finding(m model.Member, err error) model.Finding {
	f := model.Finding{Name: model.FindingAnswers, Member: m.Name}
	if healthErr, ok := errors.AsType[*model.Problem](err); ok {
		f.What = "is not healthy: " + healthErr.Error()
		return f
	}
	f.What = fmt.Sprintf("does not answer on %s: %v", m.Raft, Silence(err))
	f.Remedy = fmt.Sprintf("start it, or remove it with `theseus system ha remove %s`", m.Name)
	return f
}

// IsAnswer reports whether err is the member's response rather than a failure to reach it.
func IsAnswer(err error) bool {
	var answer *model.Problem
	return errors.As(err, &answer)
}
