package runview

import (
	"cmp"
	"slices"
	"strings"

	"github.com/theseusd/theseus/internal/text/lazyregexp"
	"github.com/theseusd/theseus/model"
)

// A failure is stored as one line of clauses, whose bytes every release must keep. This file takes such a line apart.
// A clause that it does not know stays in the cause.

// Evidence is the cause of a failure or a wait.
type Evidence struct {
	Host  string   `json:"host,omitempty"`
	Cause string   `json:"cause"`
	Logs  []string `json:"logs,omitempty"` // each has the name of a unit, and its most telling lines
	Job   string   `json:"job,omitempty"`  // the ID of the job whose log has more

	service string // the one that has failed, if the cause begins with it
	inBake  bool
}

// String returns the cause with its host.
func (e Evidence) String() string {
	if e.Host == "" {
		return e.Cause
	}
	return e.Host + ": " + e.Cause
}

var (
	// quotedLog matches the result of instance.Log, also in a text that was cut short.
	quotedLog = lazyregexp.New(`; the log of (\S+) (?:has "(.*?)"(?: and ends with ".*?)?|has "(.*?)|ends with "(.*?))(?:"; |"?$)`)
	// failedService matches the beginnings of the causes that are about one service.
	failedService = lazyregexp.New(`^(?:the start of (\S+?)(?:\.service)? failed|(\S+?)(?:\.service)? (?:is not healthy|has failed))`)
)

const duringBake = "during the bake: "

// workClauses begin the clauses that only repeat the fields of model.HostWork.
var workClauses = []string{"changed packages: ", "no package was changed", "old versions reinstalled: ", "removed again: ",
	"no undo of ", "still updated: ", "the host is healthy again", "takes back the patch of ", "warning: "}

func parseReason(host, reason string) Evidence {
	reason, logs := cutLogs(reason)
	e := Evidence{Host: host, Logs: logs}
	kept := slices.DeleteFunc(clauses(reason), func(clause string) bool {
		return slices.ContainsFunc(workClauses, func(start string) bool { return strings.HasPrefix(clause, start) })
	})
	e.Cause = cmp.Or(strings.Join(kept, "; "), reason)
	fault, inBake := strings.CutPrefix(e.Cause, duringBake)
	e.inBake = inBake
	if found := failedService.FindStringSubmatch(fault); found != nil {
		e.service = cmp.Or(found[1], found[2])
	}
	return e
}

// cutLogs takes the quoted logs out of a text.
func cutLogs(text string) (rest string, logs []string) {
	rest = quotedLog.ReplaceAllStringFunc(text, func(log string) string {
		found := quotedLog.FindStringSubmatch(log)
		logs = appendNew(logs, found[1]+": "+cmp.Or(found[2], found[3], found[4]))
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

// CauseOf returns the stored reason of a failure without its logs and its list of changes.
func CauseOf(reason string) string { return parseReason("", reason).Cause }

// isIn reports whether a text has the first clause of the cause.
func (e Evidence) isIn(text string) bool {
	if _, finding, ofChecks := strings.Cut(text, " found: "); ofChecks && strings.Contains(e.Cause, finding) {
		return true
	}
	return strings.Contains(text, clauses(e.Cause)[0])
}

// quotes reports whether the cause has the text of an error.
func (e Evidence) quotes(failure string) bool { return strings.Contains(e.Cause, CauseOf(failure)) }

// failures returns the causes of a run's failed turns, or else of the run itself.
func failures(r Run) (all []Evidence) {
	for _, n := range r.Nodes {
		reason := n.work().Failure // it is set as soon as an undo begins
		if n.At(model.StepFailed, model.StepReverted, model.StepReverting) {
			reason = n.Reason
		}
		if reason != "" {
			all = append(all, parseReason(n.Name, reason))
		}
	}
	requested := r.AskedBy != "" && r.RollBack != model.BackFailed
	if r.Status != "failed" || requested {
		return all
	}
	final := r.FinalState
	if r.RollBack == model.BackDone && r.Failure != "" {
		final = r.Failure
	}
	whole := parseReason("", final)
	if final == "" || slices.ContainsFunc(all, func(e Evidence) bool { return e.String() == whole.Cause }) {
		return all
	}
	all = slices.DeleteFunc(all, func(e Evidence) bool { return strings.Contains(whole.Cause, e.Cause) })
	return append(all, whole)
}
