package view

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/kind"
	"github.com/theseusd/theseus/model/target"
)

// This file describes a run that has not ended.

func openRun(r Run) Summary {
	s := Summary{Choices: choicesOf(r)}
	if causes := r.AllCauses(); len(causes) > 0 && s.explain(r, causes[0]) {
		s.addLaterWaits(causes[1:])
		return s
	}
	w := r.wait()
	s.Headline = headline(progressText(r))
	s.Next = waitText(w)
	if s.Next == "" {
		s.Next = sentence(r.WorkingState)
	}
	if w.Why != "" {
		s.Evidence = []Evidence{{Cause: w.Why}}
	}
	return s
}

// AllCauses returns Causes, or the cause that the other fields show. Every release has those fields.
func (r Run) AllCauses() []Cause {
	var lost []string
	for _, n := range r.Nodes {
		if n.Overdue {
			lost = append(lost, n.Name)
		}
	}
	switch {
	case r.Ended():
	case len(lost) > 0:
		return []Cause{{Kind: CauseLost, Hosts: lost}}
	case r.Paused != nil && r.WorkingNode == "" && r.RollBack == "":
		return []Cause{{Kind: CausePaused, Name: r.Paused.By}}
	}
	return r.Causes
}

func progressText(r Run) string {
	from, to := r.Versions()
	done := len(r.At(model.StepDone, model.StepSkipped))
	count := fmt.Sprintf(": %d of %s done.", done, model.Counted(len(r.Nodes), r.Unit()))
	switch {
	case r.Status == "staged" && r.Hosts != nil:
		return "An offline patch is staged. Nothing has changed yet."
	case r.Status == "staged" && r.haltedInOutage():
		return r.product() + " " + to + " is staged. An earlier migration is not undone."
	case r.Status == "staged":
		return r.product() + " " + to + " is staged. Nothing has changed yet."
	case r.RollBack == model.BackAsked:
		return r.product() + " is being rolled back to " + from + "."
	case r.wait().Why != "":
		return r.subject() + " is held up" + count
	}
	return r.subject() + " is under way" + count
}

// explain fills in the summary of a wait with a typed cause. It reports whether it knows the cause, which a later release may add.
func (s *Summary) explain(r Run, c Cause) bool {
	id := target.Short(r.ID)
	switch c.Kind {
	case CauseLost:
		s.Headline = headline(agree(c.Hosts, "has", "have")+" not returned from "+r.absence(c.Hosts)+", so the run waits.",
			"A host has not returned from its turn.")
		s.Next = "Check the console of " + list(c.Hosts) + " now. The run goes on by itself once the host is back."
		s.Choices = commandsOf(r)
	case CausePaused:
		s.Headline = headline(r.subject()+" is paused by "+c.Name+".", r.subject()+" is paused.")
		s.Next = "Check the cluster. No further turn begins until you resume the run."
	case CauseBake:
		s.Headline = headline(r.subject()+" bakes on "+list(c.Hosts)+": "+c.Baked+" have passed.", r.subject()+" bakes.")
		s.Next = cmp.Or(sentence(thenText(r.wait())), waitText(r.wait()))
	case CauseFirstDown:
		s.pauseBake(r, c, agree(c.Hosts, "does not answer", "do not answer"))
		s.Next = "The bake goes on by itself once the host is back. Check " + list(c.Hosts) + " unless this is planned: " +
			"Theseus calls you only after the run's --deadline."
	case CauseFirstIll:
		s.pauseBake(r, c, agree(c.Hosts, "is", "are")+" not known to be well")
		s.Next = "The bake goes on by itself once the cause below has ended."
		s.Evidence = []Evidence{{Cause: c.Detail}}
	case CauseApproval:
		s.Headline = headline(r.subject() + " has passed its bake, and waits for your approval.")
		s.Next = agree(c.Hosts, "stays", "stay") + " unchanged until you approve the updates. " +
			"Review the list, which says whether each has run on the first hosts."
		s.Choices = []Choice{
			{"theseus run approve " + id + " --dry-run", "show the updates"},
			{"theseus run approve " + id, "approve them"},
			{"theseus host withhold PACKAGE --reason TEXT", "refuse one update first"}}
	case CauseBlackout:
		s.Headline = headline(r.subject()+" waits for the end of the blackout "+c.Name+".", r.subject()+" waits for a blackout to end.")
		s.Next = sentences("the blackout "+blackoutText(c), "Then "+agree(c.Hosts, "follows", "follow")+windowText(r)+approvedText(r))
		s.offerIgnore(r, model.IgnoreBlackout, "go on in spite of the blackout")
	case CauseAlerts:
		s.Headline = headline(r.subject()+" waits for the alerts of "+c.Name+" to end.", r.subject()+" waits for alerts to end.")
		s.Next = sentence("it waits for " + c.Detail)
		s.offerIgnore(r, model.IgnoreAlerts, "go on in spite of these alerts")
	case CauseWayBack:
		s.Headline = headline(agree(c.Hosts, "has", "have")+" lost a way back, so "+lower(r.subject())+" waits.",
			"A host has lost a way back that the plan showed.")
		s.Next = "Nothing has stopped there. Go on without that way back; or stop the run, remove the cause, and start again."
		s.Evidence = []Evidence{{Cause: c.Detail}}
	case CauseMigration:
		s.failMigration(r, c)
	default:
		return false
	}
	return true
}

func (s *Summary) pauseBake(r Run, c Cause, why string) {
	s.Headline = headline(why+", so the bake of "+lower(r.subject())+" is paused at "+c.Baked+".", "The bake is paused at "+c.Baked+".")
	s.standStill(r)
}

func (s *Summary) failMigration(r Run, c Cause) {
	_, to := r.Versions()
	s.Headline = headline("The migration "+c.Name+" of "+r.product()+" "+to+" has failed.", "The migration "+c.Name+" has failed.")
	s.Next = "The data may be migrated in part, and stays so until you act. Remove the cause, then run the migration again."
	if i := indexOf(s.Choices, kind.PackageCommand(r.Name, "rollback")); i >= 0 && r.DataAfterRollback != "" {
		s.Choices[i].Effect += "; " + r.DataAfterRollback
	}
	s.Evidence = []Evidence{{Cause: c.Detail}}
}

func blackoutText(c Cause) string {
	text := "ends at " + moment(c.Until)
	if c.Detail != "" {
		text = "(" + c.Detail + ") " + text
	}
	return text
}

func windowText(r Run) string {
	if r.Window == "" {
		return ""
	}
	return " in the window " + r.Window
}

func approvedText(r Run) string {
	if r.Selection[model.OptionRequireApproval] == "" {
		return ""
	}
	return ", with the updates that you have approved"
}

// offerIgnore describes the choice that lifts a hold, and puts it first.
func (s *Summary) offerIgnore(r Run, finding, effect string) {
	command := kind.CommandFor(r.ID, "resume") + " --ignore " + finding
	if i := indexOf(s.Choices, command); i >= 0 {
		s.Choices[i].Effect = effect
	}
	s.Choices = toFront(s.Choices, command)
	s.standStill(r)
}

// standStill fits the choices to a run that has no current step.
func (s *Summary) standStill(r Run) {
	s.Choices = slices.DeleteFunc(s.Choices, func(c Choice) bool { return c.Command == kind.CommandFor(r.ID, "pause") })
	if i := indexOf(s.Choices, kind.CommandFor(r.ID, "unstage")); i >= 0 {
		s.Choices[i].Effect = kind.DiscardEffect
	}
}

// absence names what some hosts have not returned from.
func (r Run) absence(hosts []string) string {
	for _, n := range r.Nodes {
		if slices.Contains(hosts, n.Name) && n.work().Stage != model.HostRebooting {
			return "a turn"
		}
	}
	return "a reboot"
}

// addLaterWaits names the causes that remain when the first has ended.
func (s *Summary) addLaterWaits(later []Cause) {
	for _, c := range later {
		switch c.Kind {
		case CauseApproval:
			s.Next += " It also needs your approval."
		case CauseBlackout:
			s.Next += " It also waits for the blackout " + c.Name + ", which ends at " + moment(c.Until) + "."
		case CauseAlerts:
			s.Next += " It also waits for " + c.Detail + "."
		case CauseFirstDown, CauseFirstIll:
			s.Evidence = append(s.Evidence, Evidence{Cause: c.Detail})
		}
	}
}

// lower fits a subject into the middle of a sentence.
func lower(subject string) string { return "the" + strings.TrimPrefix(subject, "The") }
