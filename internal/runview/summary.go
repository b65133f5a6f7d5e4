package runview

import (
	"cmp"
	"slices"
	"strings"

	"github.com/theseusd/theseus/model"
)

// Summary is what an operator reads about a run, in the order in which the front ends show it.
type Summary struct {
	Headline string `json:"headline"`           // the outcome, in at most HeadlineLimit bytes
	Services string `json:"services,omitempty"` // their health, which tells whether clients are affected

	NeedsYou bool     `json:"needs-you"`
	Next     string   `json:"next,omitempty"` // the operator's next step, or else the run's
	Choices  []Choice `json:"choices,omitempty"`

	Hosts   []HostGroup `json:"hosts,omitempty"`
	LeftOut []LeftOut   `json:"left-out,omitempty"`
	Notes   []Note      `json:"notes,omitempty"`  // warnings, and work that remains
	Issues  []string    `json:"issues,omitempty"` // those of Run.Issues that say something new

	Evidence []Evidence `json:"evidence,omitempty"`
}

// Choice is a step that an operator can take. One of its fields may be empty.
type Choice struct {
	Command string `json:"command,omitempty"`
	Effect  string `json:"effect,omitempty"`
}

// String returns the form of WaitingFor.Choices.
func (c Choice) String() string {
	if c.Command == "" || c.Effect == "" {
		return c.Command + c.Effect
	}
	return c.Command + ": " + c.Effect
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
	var s Summary
	switch {
	case !r.Ended():
		s = openRun(r)
	case r.Hosts != nil:
		s = endedHostRun(r)
	default:
		s = endedUpgrade(r)
	}
	s.Services = servicesText(r)
	s.Evidence = append(s.Evidence, failures(r)...)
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
	if slices.ContainsFunc(s.Evidence, func(e Evidence) bool { return e.isIn(issue) }) {
		return true
	}
	return slices.ContainsFunc(s.Choices, func(c Choice) bool { return strings.HasSuffix(issue, "`"+c.Command+"`") })
}

// WithCall returns the summary with the commands of a call about its run. They come first, because each cause of a call
// has its own safe command.
func (s Summary) WithCall(r Run, call model.OperatorCall) Summary {
	if !r.Ended() && len(r.AllCauses()) == 0 { // only the call knows the cause
		s.Next = sentence(cmp.Or(call.Summary, call.Cause))
	}
	offered := []Choice{{Command: call.Command}}
	if call.On != "" {
		offered[0].Effect = "on " + call.On
	}
	if call.Wait != nil {
		for _, c := range call.Wait.Choices {
			offered = append(offered, Choice{c.Command, c.When})
		}
	}
	others := slices.Clone(s.Choices)
	for i, c := range offered {
		if same := slices.IndexFunc(others, func(other Choice) bool { return other.Command == c.Command }); same >= 0 {
			offered[i].Effect = cmp.Or(others[same].Effect, c.Effect)
			others = slices.Delete(others, same, same+1)
		}
	}
	s.NeedsYou = true
	s.Choices = append(offered, others...)
	return s
}

// choicesOf returns the choices of a run's wait. Waiting is none, because it needs no step.
func choicesOf(r Run) (all []Choice) {
	for _, text := range r.wait().Choices {
		command, effect, _ := strings.Cut(text, ": ")
		effect = cmp.Or(effect, plainEffect(command))
		switch {
		case text == "wait":
		case strings.HasPrefix(text, "theseus "):
			all = append(all, Choice{command, effect})
		default:
			all = append(all, Choice{Effect: text})
		}
	}
	return all
}

// plainEffect describes the commands that a wait offers without a word.
func plainEffect(command string) string {
	switch {
	case strings.HasPrefix(command, "theseus jobs log "):
		return "show its output"
	case strings.HasPrefix(command, "theseus run stop "):
		return "end this run, and undo nothing"
	}
	return ""
}

// commandsOf is like choicesOf without the advice in prose, for a summary that has its own.
func commandsOf(r Run) []Choice {
	return slices.DeleteFunc(choicesOf(r), func(c Choice) bool { return c.Command == "" })
}

// wait returns the run's wait, which is empty if nothing is left to wait for.
func (r Run) wait() WaitingFor { return *cmp.Or(r.WaitingFor, &WaitingFor{}) }
