package view

import (
	"slices"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/kind"
	"github.com/theseusd/theseus/model/patch"
	"github.com/theseusd/theseus/model/target"
)

// This file describes the end of a patch, an undo or a reboot.

func endedHostRun(r Run) Summary {
	s := Summary{Choices: commandsOf(r), LeftOut: leftOutOf(r)}
	failed := r.At(model.StepFailed)
	switch {
	case r.Status == "finished":
		s.Headline = headline(finishedHostsText(r, s.LeftOut))
	case r.Outcome == model.OutcomeStopped:
		s.Headline = stoppedText(r)
	case len(failed) == 0:
		s.Headline = headline(haltedText(r))
	default:
		first := firstToRepair(failed)
		text := failedHostText(r, first, names(failed))
		plain := r.subject() + " failed on " + list(names(failed)) + "."
		s.Headline = headline(sentences(text, othersText(r, failed)), sentence(text), plain)
	}
	if r.Outcome != model.OutcomeStopped && r.Status == "failed" {
		s.Next = nextAfterFailure(r, failed, s.Choices)
		s.Notes = notesAfterFailure(r)
	}
	for _, n := range failed {
		if givenUp(n) && !r.Past {
			s.offerAfterGiveUp(r, n)
		}
	}
	if !slices.ContainsFunc(failed, needsRepair) {
		s.Choices = toFront(s.Choices, kind.CommandFor(r.ID, "start"))
		if i := indexOf(s.Choices, kind.CommandFor(r.ID, "undo")); i >= 0 && len(failed) > 0 {
			s.Choices[i].Effect += ", for all updates"
		}
	}
	s.Next = sentences(s.Next, waitText(r.wait()))
	return s
}

func (s *Summary) offerAfterGiveUp(r Run, n Node) {
	if i := indexOf(s.Choices, kind.CommandFor(r.ID, "start")); i >= 0 && n.work().Stage == model.HostRebooting {
		s.Choices[i].Effect += "; " + n.Name + " may reboot again"
	}
	if needsRepair(n) {
		s.Choices = append(s.Choices, Choice{"theseus system ha remove " + n.Name, "take it out of the cluster, only if it is gone for good"})
	}
}

func finishedHostsText(r Run, leftOut []LeftOut) string {
	var changed []Node
	var installed []string
	for _, n := range r.At(model.StepDone, model.StepSkipped) {
		unchanged := n.At(model.StepSkipped) && n.Earlier == nil
		if w := n.wholeWork(); !w.Empty() && !unchanged {
			changed = append(changed, n)
			installed = append(installed, sourcesOf(w, packageNames(w.Packages))...)
		}
	}
	missed := len(r.Omitted)
	for _, n := range r.Nodes {
		if !n.At(model.StepDone, model.StepSkipped) || n.work().LeftBehind {
			missed++
		}
	}
	hosts := model.Counted(len(changed), "host")
	if missed > 0 {
		hosts = share(len(changed), len(r.Nodes)+len(r.Omitted), "host")
	}
	updates := model.Counted(countDistinct(installed), updateNoun(r))
	var rest string
	if len(leftOut) > 0 {
		rest = ", " + countLeftOut(leftOut) + " left out"
	}
	switch {
	case !r.Hosts.Patch && len(changed) == 0:
		return "No host was rebooted."
	case !r.Hosts.Patch:
		return "Rebooted " + hosts + "."
	case r.Hosts.Undo && len(installed) == 0:
		return "No update was undone" + rest + "."
	case r.Hosts.Undo:
		return "Undid " + updates + " on " + hosts + rest + "."
	case len(installed) == 0:
		return "No " + updateNoun(r) + " was installed" + rest + "."
	}
	return "Patched " + hosts + ": " + updates + " installed" + rest + "."
}

// updateNoun keeps a patch of some updates from reading like one of all.
func updateNoun(r Run) string {
	switch {
	case r.Hosts.Security:
		return "security update"
	case len(r.Hosts.Packages) > 0 && !r.Hosts.Undo:
		return "selected update"
	}
	return "update"
}

// haltedText describes a run that has failed outside of any turn.
func haltedText(r Run) string {
	if done := len(r.At(model.StepDone)); done > 0 {
		return r.subject() + " failed after " + share(done, len(r.Nodes), "host") + "."
	}
	return r.subject() + " failed before any host was done."
}

// needsRepair reports whether a failed host is not known to be healthy.
func needsRepair(n Node) bool {
	return patch.UndoResult(n.Host) != model.Undone && !n.Withdrawn && !n.work().Repaired
}

// firstToRepair returns the failed host that the headline is about.
func firstToRepair(failed []Node) Node {
	return failed[max(0, slices.IndexFunc(failed, needsRepair))]
}

// givenUp reports whether an operator has ended the turn of a failed host, which has then recorded no result.
func givenUp(n Node) bool { return n.At(model.StepFailed) && n.work().Stage != "" }

func failedHostText(r Run, n Node, all []string) string {
	w, where := n.work(), " on "+list(all)
	failure := r.failureOf(n)
	switch undo := patch.UndoResult(n.Host); {
	case n.Withdrawn:
		return r.subject() + " has halted, because it was undone" + where
	case givenUp(n):
		return n.Name + " did not return from " + r.absence([]string{n.Name}) + " and was given up, so the run has failed"
	case r.Hosts.Undo || !r.Hosts.Patch:
		return r.subject() + " failed" + where
	case undo == model.Undone:
		return brokeText(r, w, failure.Service) + where + ", and was undone"
	case undo == model.UndoFailed:
		return r.subject() + " failed" + where + ", and so did its undo"
	case w.Blame != nil && w.Blame.InBake, failure.InBake:
		return r.subject() + " failed in its bake" + where + notUndone(r)
	case len(w.Packages) > 0:
		return r.subject() + " failed" + where + notUndone(r)
	}
	return r.subject() + " failed" + where + " without changing a package"
}

// notUndone ends the headline of a patch that has not gone back by itself. In the history, a mark says whether an undo has followed.
func notUndone(r Run) string {
	if r.Past {
		return ""
	}
	return ", and was not undone"
}

// culprit names the only suspect of a failed host, or returns "".
func culprit(w model.HostWork) string {
	suspects := packageNames(patch.Suspects(w))
	if countDistinct(sourcesOf(w, suspects)) != 1 {
		return ""
	}
	return suspects[0]
}

// brokeText names the culprit and its victim, as far as an undo has shown them.
func brokeText(r Run, w model.HostWork, service string) string {
	subject := r.subject()
	if name := culprit(w); name != "" {
		subject = "The update of " + name
	}
	if service == "" || len(patch.Suspects(w)) == 0 {
		return subject + " failed"
	}
	return subject + " broke " + service
}

// notesAfterFailure names what the table of hosts cannot show.
func notesAfterFailure(r Run) (notes []Note) {
	if n := len(r.withheldByUndo()); n > 0 {
		notes = append(notes, Note{Text: "this undo has withheld " + model.Counted(n, "version") + " from later patches; " +
			"if that is not what you want, run `theseus host allow --run " + target.Short(r.ID) + "`"})
	}
	if r.Past {
		notes = append(notes, Note{Text: "the hosts are shown as they were at the run's end"})
	}
	return notes
}

func nextAfterFailure(r Run, failed []Node, choices []Choice) string {
	var ill []Node
	for _, n := range failed {
		if needsRepair(n) {
			ill = append(ill, n)
		}
	}
	switch {
	case r.Past:
		return ""
	case len(ill) > 0 && givenUp(ill[0]):
		return "Check the console of " + list(names(ill)) + " now. Once the host is back, resume or stop the run."
	case len(ill) > 0 && r.Hosts.Undo:
		return "Repair " + list(names(ill)) + ", then resume the undo. If its service only lacks a quorum, resume at once."
	case len(ill) > 0 && r.NeedsOperator && indexOf(choices, kind.CommandFor(r.ID, "undo")) >= 0:
		return "Undo the patch; or repair " + list(names(ill)) + ", and then resume the run."
	case len(ill) > 0 && r.NeedsOperator:
		return "Repair " + list(names(ill)) + ", then resume the run."
	case r.purpose() == model.PatchSearch && len(failed) == 1 && culprit(failed[0].work()) != "":
		return "That is the bad update, so the other suspects are no longer withheld. The schedule goes on by itself."
	case r.Hosts.Scheduled != nil && len(failed) > 0:
		return "The schedule goes on by itself, without the updates that are left out."
	case r.Hosts.Scheduled != nil:
		return "The schedule tries again by itself."
	case len(failed) == 1 && givenUp(failed[0]) && len(ill) == 0:
		return failed[0].Name + " is back now, and healthy. The run goes on only if you resume it."
	case len(failed) > 0 && len(ill) == 0:
		return "This failure is not urgent: " + agree(names(failed), "needs", "need") + " no repair. " +
			"The run goes on only if you resume it."
	}
	return "Remove the cause, then resume the run; or stop it, and start one with other options."
}
