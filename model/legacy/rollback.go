package legacy

import (
	"slices"
	"strings"
)

// RollingBack begins the transcript line with which a rollback starts. The line continues with the version,
// and then with ", asked by USER" or ": CAUSE".
const RollingBack = "rolling back to "

// RollbackCause returns the failure that started the last rollback in a transcript. Before level 13 it has no other record.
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
