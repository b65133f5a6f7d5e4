package view

import (
	"cmp"
	"slices"
	"strings"
)

// Summary is what an operator reads about a run, in the order in which the front ends show it.
type Summary struct {
	Headline string `json:"headline"`          // the outcome, in at most HeadlineLimit bytes
	Clients  string `json:"clients,omitempty"` // whether they are affected, and on what grounds
	Probes   string `json:"probes,omitempty"`  // the test requests to Theseus's own API that were answered

	NeedsYou bool     `json:"needs-you"`
	Next     string   `json:"next,omitempty"` // the operator's next step, or else the run's
	Choices  []Choice `json:"choices,omitempty"`

	Marks   []string    `json:"marks,omitempty"` // later events, such as an undo
	Hosts   []HostGroup `json:"hosts,omitempty"`
	LeftOut []LeftOut   `json:"left-out,omitempty"`
	Notes   []Note      `json:"notes,omitempty"`  // warnings, and work that remains
	Issues  []string    `json:"issues,omitempty"` // those of Run.Issues that say something new

	Evidence []Evidence `json:"evidence,omitempty"`
}

// HostGroup holds the hosts that have the same result.
type HostGroup struct {
	Hosts  []string `json:"hosts"`
	Result string   `json:"result"`
}

// Note is a remark on some hosts, or on the run if it names none.
type Note struct {
	Hosts []string `json:"hosts,omitempty"`
	Text  string   `json:"text"`
}

// Summarize describes a run.
func Summarize(r Run) Summary {
	r = r.withTypedFailures()
	var s Summary
	switch {
	case !r.Ended():
		s = openRun(r)
	case r.Hosts != nil:
		s = endedHostRun(r)
	default:
		s = endedUpgrade(r)
	}
	s.NeedsYou = r.NeedsOperator
	s.Clients = servicesText(r.Health)
	s.Probes = probesText(r)
	s.addOutage(r)
	s.Evidence = append(s.Evidence, failures(r)...)
	s.addEarlierFailures(r)
	s.addMarks(r)
	s.addEarlierTries(r)
	for _, n := range r.Nodes {
		s.addHost(n, resultOf(r, n))
		for _, note := range notesOf(r, n) {
			s.addNote(n.Name, note)
		}
	}
	if len(r.Omitted) > 0 {
		s.Hosts = append(s.Hosts, HostGroup{r.Omitted, "left out of this run"})
	}
	for _, issue := range r.Issues {
		if !s.Says(issue) {
			s.Issues = append(s.Issues, issue)
		}
	}
	return s
}

func (s *Summary) addHost(n Node, result string) {
	name := n.Name
	if n.First {
		name += " (first)"
	}
	i := slices.IndexFunc(s.Hosts, func(g HostGroup) bool { return g.Result == result })
	if i < 0 {
		s.Hosts = append(s.Hosts, HostGroup{[]string{name}, result})
		return
	}
	s.Hosts[i].Hosts = append(s.Hosts[i].Hosts, name)
}

func (s *Summary) addNote(host, text string) {
	i := slices.IndexFunc(s.Notes, func(n Note) bool { return n.Text == text })
	if i < 0 {
		s.Notes = append(s.Notes, Note{[]string{host}, text})
		return
	}
	s.Notes[i].Hosts = append(s.Notes[i].Hosts, host)
}

// Says reports whether an issue only repeats a cause, or ends with a command that is among the choices.
func (s Summary) Says(issue string) bool {
	if slices.ContainsFunc(s.Evidence, func(e Evidence) bool { return strings.Contains(issue, e.Cause) }) {
		return true
	}
	return slices.ContainsFunc(s.Choices, func(c Choice) bool { return strings.HasSuffix(issue, "`"+c.Command+"`") })
}

// wait returns the run's wait, which is empty if nothing is left to wait for.
func (r Run) wait() WaitingFor { return *cmp.Or(r.WaitingFor, &WaitingFor{}) }
