package view

import (
	"slices"
	"strings"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/kind"
)

// This file describes the end of an upgrade or a restart.

func endedUpgrade(r Run) Summary {
	s := Summary{Choices: choicesOf(r), Next: waitText(r.wait())}
	if why := r.wait().Why; why != "" {
		s.Evidence = []Evidence{{Cause: why}}
	}
	if r.Outcome == model.OutcomeSoaking && r.wait().Until != "" && offers(s.Choices, "rollback") {
		s.Next = "Until " + moment(r.wait().Until) + " you can roll it back. Then it completes by itself."
	}
	switch {
	case r.Status == "failed":
		s.Headline = failedUpgradeText(r)
		s.Next = sentences(nextAfterFailedUpgrade(r, s.Choices), s.Next)
		if len(r.At(model.StepDone, model.StepFailed)) == 0 && !r.haltedInOutage() { // every member runs its old version
			s.Choices = toFront(s.Choices, kind.PackageCommand(r.Name, "unstage"))
		}
		if r.RollBack == model.BackDone && r.DataAfterRollback != "" {
			s.Notes = []Note{{Text: "migrations had begun: " + r.DataAfterRollback}}
		}
		for _, c := range r.RollbackCopies {
			s.Notes = append(s.Notes, Note{Text: "the data from before the undo is in " + c.Path + " on " + c.Member})
		}
		if i := slices.IndexFunc(r.Causes, func(c Cause) bool { return c.Kind == CauseStranded }); i >= 0 {
			s.Next = sentences(r.product()+" stays stopped on "+list(r.Causes[i].Hosts)+", which has never had the old version",
				"Upgrade again; or release the service there, and adopt the old version")
		}
		if len(r.Causes) > 0 && r.Causes[0].Kind == CauseUnfinished {
			s.Next = sentences("Check now that the old version works with the data, which may be migrated in part", s.Next)
		}
	case len(r.Causes) > 0 && r.Causes[0].Kind == CauseMigration:
		s.failMigration(r, r.Causes[0])
	case r.FinalState == "" || len(r.FinalState) >= HeadlineLimit:
		s.Headline = headline(r.subject() + " has finished.")
		if r.FinalState != "" {
			s.Notes = []Note{{Text: r.FinalState}}
		}
	case r.Completed && !r.Restart:
		s.Headline = headline(sentences(r.FinalState, "the upgrade is completed"), sentence(r.FinalState))
	default:
		s.Headline = sentence(r.FinalState)
	}
	return s
}

func failedUpgradeText(r Run) string {
	from, _ := r.Versions()
	back := " was rolled back"
	if from != "" {
		back += " to " + from
	}
	switch {
	case r.Outcome == model.OutcomeStopped:
		return stoppedText(r)
	case r.haltedInOutage():
		return headline(r.subject()+" has failed, and its migration is not undone.",
			"The upgrade has failed, and its migration is not undone.")
	case r.RollBack == model.BackFailed && !r.hasCause(CauseHalted):
		return headline("The rollback of " + r.product() + " has failed.")
	case r.RollBack == model.BackDone && r.AskedBy != "":
		return headline(r.product()+back+", as "+r.AskedBy+" asked.", r.product()+back+".")
	case r.RollBack == model.BackDone:
		return headline(r.subject()+" failed, and"+back+".", "The upgrade failed, and was rolled back.")
	}
	failed := r.failedNodes()
	if len(failed) == 0 {
		return headline(r.subject() + " has failed.")
	}
	text := r.subject() + " failed on " + list(names(failed))
	if len(r.At(model.StepReverted)) == len(failed) {
		text += ", and was reverted there"
	}
	short := "The upgrade of " + r.product() + strings.TrimPrefix(text, r.subject())
	if !r.installs() {
		short = text
	}
	others := othersText(r, failed)
	return headline(sentences(text, others), sentences(short, others), sentence(text), r.subject()+" has failed.")
}

func (r Run) haltedInOutage() bool { return r.hasCause(CauseOutage) }

func (r Run) hasCause(kind CauseKind) bool {
	return slices.ContainsFunc(r.Causes, func(c Cause) bool { return c.Kind == kind })
}

// offers reports whether a subcommand of `theseus system upgrade` is among the choices.
func offers(choices []Choice, verb string) bool {
	return slices.ContainsFunc(choices, func(c Choice) bool { return strings.HasPrefix(c.Command, kind.CommandFor("", verb)) })
}

func nextAfterFailedUpgrade(r Run, choices []Choice) string {
	reverted := r.At(model.StepReverted)
	ahead := r.At(model.StepDone)
	switch {
	case r.Past:
		return ""
	case r.RollBack == model.BackDone && r.AskedBy != "" && offers(choices, "unstage"):
		return "The package stays staged until you delete it or start it again."
	case !r.NeedsOperator:
		return ""
	case r.haltedInOutage():
		return "Nothing changes until you choose one of these commands."
	case len(r.At(model.StepFailed)) > 0:
		return "Repair " + list(names(r.At(model.StepFailed))) + ", then choose one of these commands."
	case len(ahead) > 0 && offers(choices, "rollback"):
		return "Two versions run now. Roll the upgrade back, or remove the cause and try again."
	case len(reverted) > 0 && len(ahead) == 0 && r.allHealthy():
		return "This failure is not urgent: the old version runs. Stage a corrected package, or remove the cause and try again."
	}
	return "Remove the cause, then try again."
}

func stoppedText(r Run) string {
	done := share(len(r.At(model.StepDone)), len(r.Nodes), r.Unit())
	if r.AskedBy == "" {
		return headline(r.subject() + " was stopped after " + done + ".")
	}
	return headline(r.subject()+" was stopped by "+r.AskedBy+" after "+done+".", r.subject()+" was stopped.")
}

// failedNodes returns the members whose own turns have failed. One that was reverted on request has no reason.
func (r Run) failedNodes() (failed []Node) {
	for _, n := range r.At(model.StepFailed, model.StepReverted, model.StepReverting) {
		if n.At(model.StepFailed) || n.Reason != "" {
			failed = append(failed, n)
		}
	}
	return failed
}

// othersText says whether the members other than the failed ones have changed, or returns "" if there are none.
func othersText(r Run, failed []Node) string {
	done := r.At(model.StepDone)
	untouched := r.At(model.StepWaiting, model.StepSkipped, model.StepExcluded)
	switch {
	case len(done) > 0 && r.installs():
		return agree(names(done), "keeps", "keep") + " the new version"
	case len(done) > 0:
		return agree(names(done), "was", "were") + " done before"
	case len(untouched) > 0 && len(untouched)+len(failed) == len(r.Nodes) && len(r.Passes) <= 1:
		return "no other " + r.Unit() + " was changed"
	}
	return ""
}
