package run

import (
	"encoding/json"
	"io"
	"slices"
	"strconv"
	"strings"

	"github.com/theseusd/theseus/client"
	"github.com/theseusd/theseus/cmd/theseus/table"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/kind"
	"github.com/theseusd/theseus/model/target"
	"github.com/theseusd/theseus/upgrader/report/view"
)

// StatusTable renders a run, with the changes that it makes.
func StatusTable(w io.Writer, raw json.RawMessage) error {
	r, err := view.Decode(raw)
	if err != nil {
		return err
	}
	s := screenOf(r)
	s.write(w)
	s.view().WriteChanges(w, r)
	return nil
}

func (upgradeView) WriteChanges(io.Writer, view.Run) {}

func (v upgradeView) Title(r view.Run) string {
	from, to := r.Versions()
	t := v.Traits()
	switch {
	case !t.Versioned || to == "":
		return t.Title
	case r.Restart:
		return t.Title + " " + to
	}
	return t.Title + " " + versions(from, to, false)
}

func (upgradeView) WriteMembers(w io.Writer, r view.Run) {
	table.Head(w, "MEMBER", "STEP", "VERSION", "IMAGE", "ATTEMPT", "API", "REASON")
	for _, n := range r.Nodes {
		table.Row(w, n.Name, kind.StepWord(n.Step, n.Host), model.VersionLabel(n.Version, n.DebVersion), table.Short(n.Image),
			strconv.Itoa(n.Attempt), n.API, n.Reason)
	}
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

// ShownID returns the ID of a run for a table.
func ShownID(w io.Writer, id string) string {
	if table.Wide(w) {
		return id
	}
	return target.Short(id)
}
