package runs

import (
	"encoding/json"
	"io"
	"slices"
	"strconv"
	"strings"

	"github.com/theseusd/theseus/client"
	"github.com/theseusd/theseus/cmd/theseus/table"
	"github.com/theseusd/theseus/internal/kind"
	"github.com/theseusd/theseus/internal/member/target"
	"github.com/theseusd/theseus/internal/runoption"
	"github.com/theseusd/theseus/internal/runoption/optiontext"
	"github.com/theseusd/theseus/model"
)

// StatusTable renders an upgrade.
func StatusTable(w io.Writer, raw json.RawMessage) error {
	profile, err := table.Decode[struct{ Params client.Upgrade }](raw)
	if err != nil {
		return err
	}
	ViewOf(profile.Params).WriteStatus(w)
	return nil
}

func (v upgradeView) WriteStatus(w io.Writer) {
	u := v.run
	obstacle(w, u.WaitingFor)
	table.Row(w, "status", client.Standing(u.Status, u.Outcome, u.AskedBy))
	if u.OfService() {
		table.Row(w, "service", u.Service)
	}
	if v.Traits().Versioned {
		from, to := u.Versions()
		table.Row(w, "version", versions(from, to, u.Restart))
	}
	if !v.Traits().Upgrade {
		table.Optional(w, "id", ShownID(w, u.ID))
	}
	table.Optional(w, "options", strings.Join(OptionFlags(u), " "))
	if u.Point != nil {
		table.Said(w, "point of no return", u.Point.When...)
		table.Optional(w, "passed", u.Point.Passed)
	}
	table.Row(w, "progress", strconv.Itoa(u.Progress)+" %")
	table.Optional(w, "expected end", u.ExpectedEnd)
	table.Row(w, "completed", table.Yes(u.Completed))
	table.Optional(w, "outcome", Outcome(u.Outcome, u.AskedBy))
	if hasMigrationProgress(u) {
		table.Row(w, "data", strings.TrimPrefix(dataLine(*u.Migration), "data: "))
	}
	if u.Paused != nil {
		table.Row(w, "paused", "by "+u.Paused.By)
	}
	table.Optional(w, "rollback", u.RollBack)
	table.Optional(w, "working on", workingOn(u))
	table.Said(w, "doing", currentActivity(u))
	if u.WaitingFor != nil {
		table.Said(w, "waiting for", Awaited(u.WaitingFor))
		table.Optional(w, "since", u.WaitingFor.Since)
		table.Optional(w, "until", u.WaitingFor.Until)
		table.Said(w, "you can", u.WaitingFor.Choices...)
	}
	table.Said(w, "issue", u.Issues...)
	table.Said(w, "ended", u.FinalState)
	table.Optional(w, "next", u.Staging)
	table.Row(w, "")
	nodeTable(w, u.Nodes)
}

// subjectRow writes a run's versions, or its title if it has none.
func subjectRow(w io.Writer, t Traits, versions string) {
	if t.Versioned {
		table.Row(w, "version", versions)
	} else {
		table.Row(w, "run", t.Title)
	}
}

// versions formats an upgrade's source and target versions.
func versions(from, to string, restart bool) string {
	if restart {
		return to + ", a restart"
	}
	return from + " -> " + to
}

// workingOn returns the name of the member that has the turn; the API gives its address.
func workingOn(u client.Upgrade) string {
	if names := NamesAt(u, model.StepClaimed, model.StepDraining, model.StepLeaving, model.StepProbation); names != "" {
		return names
	}
	if i := slices.IndexFunc(u.Nodes, func(n client.Node) bool { return n.API == u.WorkingNode }); i >= 0 {
		return u.Nodes[i].Name
	}
	return u.WorkingNode
}

// NamesAt lists the members that are in one of the steps.
func NamesAt(u client.Upgrade, steps ...model.Step) string {
	var names []string
	for _, n := range u.Nodes {
		if slices.Contains(steps, model.Step(n.Step)) {
			names = append(names, n.Name)
		}
	}
	return strings.Join(names, ", ")
}

// obstacle prints what blocks the upgrade, if anything.
func obstacle(w io.Writer, f *client.WaitingFor) {
	if f != nil {
		table.Said(w, "blocked by", f.Why)
	}
}

// currentActivity returns the current activity, without the obstacle.
func currentActivity(u client.Upgrade) string {
	if u.WaitingFor == nil || u.WaitingFor.Why == "" {
		return u.WorkingState
	}
	return strings.TrimSuffix(strings.TrimSuffix(u.WorkingState, u.WaitingFor.Why), ": ")
}

// Awaited returns what the upgrade waits for, without the obstacle.
func Awaited(f *client.WaitingFor) string { return strings.TrimSuffix(f.What, "; blocked by: "+f.Why) }

// Outcome describes an upgrade's outcome and the user who requested it.
func Outcome(o model.Outcome, by string) string {
	text := strings.ReplaceAll(string(o), "-", " ")
	if o == model.OutcomeFailed && by != "" { // the user requested a rollback
		text = "rollback failed"
	}
	if text != "" && by != "" {
		text += ", asked by " + by
	}
	return text
}

func nodeTable(w io.Writer, nodes []client.Node) {
	table.Head(w, "MEMBER", "STEP", "VERSION", "+IMAGE", "ATTEMPT", "+API", "REASON")
	for _, n := range nodes {
		table.Row(w, n.Name, kind.StepWord(n.Step, n.Host), model.VersionLabel(n.Version, n.DebVersion), table.Short(n.Image), strconv.Itoa(n.Attempt), n.API, n.Reason)
	}
}

// ShownID returns the ID of a run for a table.
func ShownID(w io.Writer, id string) string {
	if table.Wide(w) {
		return id
	}
	return target.Short(id)
}

// NotesShown is the number of notes of one sort in a summary.
const NotesShown = 4

// OptionFlags returns the flags that give the options of a run, beginning with its selection.
func OptionFlags(u client.Upgrade) []string {
	flags := optiontext.Flags(runoption.Of(&model.Options{More: u.Selection}))
	return append(flags, u.Flags...)
}
