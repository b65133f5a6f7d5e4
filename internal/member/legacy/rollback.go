package legacy

import (
	"slices"
	"strings"

	"github.com/theseusd/theseus/model"
)

// RollingBack begins the transcript line with which a rollback starts. The line continues with the version,
// and then with ", asked by USER" or ": CAUSE".
const RollingBack = "rolling back to "

// RollbackCause returns the failure that started the last rollback in a transcript, which has no other record.
// It returns "" if a user requested that rollback, or if the transcript no longer has its first line.
func RollbackCause(transcript []string) string {
	for _, line := range slices.Backward(transcript) {
		_, text, _ := strings.Cut(line, " ")
		if !strings.HasPrefix(text, RollingBack) {
			continue
		}
		head, cause, _ := strings.Cut(text, ": ")
		if strings.Contains(head, ", asked by ") {
			return ""
		}
		return cause
	}
	return ""
}

// WithRollbackCause adds the cause of an automatic rollback to a run's final state, unless that has it already.
// back is the rollback's result, such as model.BackDone.
func WithRollbackCause(final, back string, transcript []string) string {
	if back != model.BackDone && back != model.BackFailed {
		return final
	}
	cause := RollbackCause(transcript)
	switch {
	case cause == "", strings.Contains(final, cause):
		return final
	case back == model.BackFailed:
		return final + "; cause of the rollback: " + cause
	}
	return final + "; cause: " + cause
}
