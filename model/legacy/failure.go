package legacy

import (
	"cmp"
	"slices"
	"strings"

	"github.com/theseusd/theseus/internal/text/lazyregexp"
	"github.com/theseusd/theseus/model"
)

// Below protocol level 13 a failure is stored as one line of clauses. This file takes such a line apart, only to show it.
// A clause that it does not know stays in the cause.

var (
	// quotedLog matches a model.LogExcerpt, also in a text that was cut short.
	quotedLog = lazyregexp.New(`; the log of (\S+) (?:has "(.*?)"(?: and ends with "(.*?))?|has "(.*?)|ends with "(.*?))(?:"; |"?$)`)
	// failedService matches the beginnings of the causes that are about one service.
	failedService = lazyregexp.New(`^(?:the start of (\S+?)(?:\.service)? failed|(\S+?)(?:\.service)? (?:is not healthy|has failed))`)
)

const duringBake = "during the bake: "

// workClauses begin the clauses that only repeat the fields of model.HostWork.
var workClauses = []string{"changed packages: ", "no package was changed", "old versions reinstalled: ", "removed again: ",
	"no undo of ", "still updated: ", "the host is healthy again", "takes back the patch of ", "warning: "}

// Failure returns the parts of a stored reason.
func Failure(reason string) (f model.Failure) {
	reason, f.Logs = cutLogs(reason)
	kept := slices.DeleteFunc(clauses(reason), func(clause string) bool {
		return slices.ContainsFunc(workClauses, func(start string) bool { return strings.HasPrefix(clause, start) })
	})
	f.Cause = cmp.Or(strings.Join(kept, "; "), reason)
	fault, inBake := strings.CutPrefix(f.Cause, duringBake)
	f.InBake = inBake
	if found := failedService.FindStringSubmatch(fault); found != nil {
		f.Service = cmp.Or(found[1], found[2])
	}
	return f
}

// CauseIn returns a reason or the final state of a run without logs and lists of changes.
func CauseIn(up *model.Upgrade, reason string) string {
	if up.KeepsResult() {
		return reason
	}
	return Failure(reason).Cause
}

// WithheldCause is like CauseIn for the reason of a withheld version.
func WithheldCause(entry model.Withheld) string {
	if entry.FailedOn == "" && WithheldForFailure(entry) {
		return Failure(entry.Reason).Cause
	}
	return entry.Reason
}

// WithheldForFailure reports whether the failure of a run has withheld a version.
func WithheldForFailure(entry model.Withheld) bool {
	if entry.FailedOn != "" {
		return true
	}
	return !entry.ByHand() && strings.HasPrefix(entry.Reason, "failed on ")
}

// cutLogs takes the quoted logs out of a text.
func cutLogs(text string) (rest string, logs []model.LogExcerpt) {
	rest = quotedLog.ReplaceAllStringFunc(text, func(log string) string {
		found := quotedLog.FindStringSubmatch(log)
		logs = append(logs, model.LogExcerpt{Unit: found[1], Cause: cmp.Or(found[2], found[4]), End: cmp.Or(found[3], found[5])})
		if strings.HasSuffix(log, "; ") {
			return "; "
		}
		return ""
	})
	return rest, logs
}

// clauses splits a text at the semicolons outside of brackets.
func clauses(text string) (all []string) {
	depth := 0
	for part := range strings.SplitSeq(text, "; ") {
		if depth > 0 {
			all[len(all)-1] += "; " + part
		} else {
			all = append(all, part)
		}
		depth = max(0, depth+strings.Count(part, "(")-strings.Count(part, ")"))
	}
	return all
}
