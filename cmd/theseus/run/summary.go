package run

import (
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/theseusd/theseus/client"
	"github.com/theseusd/theseus/cmd/theseus/table"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/option"
	"github.com/theseusd/theseus/model/spec"
	"github.com/theseusd/theseus/upgrader/report/view"
)

// This file lays out the summary of a run on one screen. -o wide shows all that it leaves out.

// NotesShown is the number of notes of one sort in a summary.
const NotesShown = 4

// screen is a run with its summary.
type screen struct {
	run view.Run
	view.Summary
	otherCall bool // a person is needed for something other than this run
}

func screenOf(r view.Run, calls ...model.OperatorCall) screen {
	s := screen{run: r, Summary: view.Summarize(r)}
	for _, call := range calls {
		if call.Run == r.ID && r.ID != "" {
			s.Summary = s.WithCall(r, call)
		} else {
			s.otherCall = true
		}
	}
	if r.Past && s.NeedsYou && s.Next == "" { // a past result has no steps, since they change
		s.Next = "`theseus status` says what this run has left to do."
	}
	return s
}

// view returns the View of the run's kind.
func (s screen) view() View {
	r := s.run
	return ViewOf(client.Upgrade{Kind: r.Kind, Service: r.Service, Restart: r.Restart, Hosts: r.Hosts})
}

func (s screen) write(w io.Writer) {
	table.Page(w)
	table.Row(w, s.Headline)
	s.writeBody(w)
}

// writeBody writes all that follows the headline.
func (s screen) writeBody(w io.Writer) {
	table.Row(w, "")
	table.Brief(w, "later", s.Marks...)
	table.Brief(w, "clients", s.ClientsLine())
	s.writeSteps(w)
	s.writeHosts(w)
	s.writeLeftOut(w)
	table.Row(w, "")
	s.writeNotes(w)
	s.writeEvidence(w)
	s.writeRun(w)
}

func (s screen) writeSteps(w io.Writer) {
	table.Row(w, "needs you", table.Yes(s.NeedsYou))
	table.Brief(w, "next", s.Next)
	WriteChoices(w, s.Choices)
	if s.otherCall {
		table.Row(w, "also", "something else needs you: see `theseus status`")
	}
}

// WriteChoices writes the steps that an operator can take, each on a line of its own.
func WriteChoices(w io.Writer, choices []view.Choice) {
	var texts []string
	for _, c := range choices {
		texts = append(texts, c.String())
	}
	table.Brief(w, "you can", texts...)
}

// groupsShown is the number of rows in the table of hosts.
const groupsShown = 8

func (s screen) writeHosts(w io.Writer) {
	if len(s.Hosts) == 0 {
		return
	}
	table.Row(w, "")
	if table.Wide(w) {
		s.view().WriteMembers(w, s.run)
		return
	}
	var rows [][]string
	for _, g := range s.Hosts[:min(len(s.Hosts), groupsShown)] {
		rows = append(rows, []string{table.List(w, g.Hosts, 6), g.Result})
	}
	if more := len(s.Hosts) - groupsShown; more > 0 {
		rows = append(rows, []string{"...", fmt.Sprintf("%d more rows, which -o wide shows", more)})
	}
	table.Grid(w, []string{strings.ToUpper(s.run.Unit()), "STATE"}, rows)
}

func (s screen) writeLeftOut(w io.Writer) {
	var rows [][]string
	for _, l := range s.LeftOut {
		rows = append(rows, []string{table.List(w, l.Packages, 3), table.List(w, l.Hosts, 3), l.Reason})
	}
	if len(rows) > 0 {
		table.Row(w, "")
		table.Grid(w, []string{"LEFT OUT", "ON", "REASON"}, rows)
	}
}

func (s screen) writeNotes(w io.Writer) {
	var notes []string
	for _, n := range s.Notes {
		notes = append(notes, n.String())
	}
	table.Brief(w, "note", table.First(w, notes, NotesShown)...)
	table.Brief(w, "superseded", table.First(w, s.run.Superseded, NotesShown)...)
	table.Brief(w, "other issue", table.First(w, s.Issues, 2)...)
	table.Brief(w, "staging", s.run.Staging)
	if point := s.run.Point; point != nil {
		table.Brief(w, "no return", point.When...)
		table.Optional(w, "passed", point.Passed)
	}
	if m := s.run.Migration; hasMigrationProgress(m) && m.State != dataFailed {
		table.Brief(w, "data", dataText(*m))
	}
}

func (s screen) writeEvidence(w io.Writer) {
	var causes, logs []string
	for _, e := range s.Evidence {
		causes = append(causes, e.String())
		logs = append(logs, e.Logs...)
	}
	table.Brief(w, "cause", table.First(w, causes, 2)...)
	if table.Wide(w) {
		table.Brief(w, "in full", s.run.FinalState)
		return
	}
	table.Brief(w, "log", table.First(w, slices.Compact(logs), 1)...)
}

// writeRun writes the facts that identify the run, and its fixed words.
func (s screen) writeRun(w io.Writer) {
	r := s.run
	status := []string{client.Standing(r.Status, r.Outcome, r.AskedBy)}
	if r.Status == "finished" {
		status = append(status, string(r.Outcome))
	}
	timed := r.Status == "working" && len(r.Causes) == 0 // a bake and a hold have no step of their own
	if wait := r.WaitingFor; timed && wait != nil && wait.Since != "" {
		status = append(status, "in this step since "+RelativeTime(wait.Since))
	}
	table.Row(w, "status", table.OrDash(status...))
	table.Optional(w, "expected end", r.ExpectedEnd)
	title := slices.Concat([]string{s.view().Title(r)}, optionFlags(r))
	if r.ID != "" {
		title = slices.Insert(title, 0, ShownID(w, r.ID)+",")
	}
	table.Brief(w, "run", strings.Join(title, " "))
}

// optionFlags returns the flags that give the options of a run, beginning with its selection.
func optionFlags(r view.Run) []string {
	flags := spec.OptionFlags(option.Of(&model.Options{More: r.Selection}))
	return append(flags, r.Flags...)
}

// page renders a part of the screen for stderr. format is the one that the user has asked for, or "".
func page(format string, columns int, write func(io.Writer)) string {
	if format != "wide" {
		format = "table"
	}
	var text strings.Builder
	table.Render(&text, format, columns, func(w io.Writer) {
		table.Page(w)
		write(w)
	})
	return text.String()
}
