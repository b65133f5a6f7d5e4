package view

import (
	"strings"

	"github.com/theseusd/theseus/internal/text/natural"
)

// Text renders a summary for a notification. Its lines are not folded, because mail and chat programs do that.
func (s Summary) Text() string {
	const most = 5 // lines of one sort
	lines := []string{s.Headline}
	add := func(label string, texts ...string) {
		for _, text := range natural.First(texts, most) {
			if text != "" {
				lines = append(lines, label+text)
			}
		}
	}
	add("Later: ", s.Marks...)
	add("Clients: ", s.ClientsLine())
	add("", NeedsYouLine(s.NeedsYou))
	add("Next: ", s.Next)
	for _, c := range s.Choices {
		add("- ", c.String())
	}
	var hosts, leftOut, notes, causes, logs []string
	for _, g := range s.Hosts {
		hosts = append(hosts, natural.List(g.Hosts, 2*most)+": "+g.Result)
	}
	for _, l := range s.LeftOut {
		leftOut = append(leftOut, natural.List(l.Packages, few)+" on "+natural.List(l.Hosts, few)+" ("+l.Reason+")")
	}
	for _, n := range s.Notes {
		notes = append(notes, n.String())
	}
	for _, e := range s.Evidence {
		causes = append(causes, e.String())
		logs = append(logs, e.Logs...)
	}
	add("", hosts...)
	add("Left out: ", leftOut...)
	add("Note: ", notes...)
	add("Other issue: ", s.Issues...)
	add("Cause: ", causes...)
	add("Log of ", logs...)
	return strings.Join(lines, "\n")
}

// NeedsYouLine returns the line of Text that says whether a person must act.
func NeedsYouLine(needed bool) string {
	if needed {
		return "Needs you: yes"
	}
	return "Needs you: no"
}

// Line renders a summary for a list of runs: the headline, and the first cause.
func (s Summary) Line() string {
	if len(s.Evidence) == 0 {
		return s.Headline
	}
	return s.Headline + " Cause: " + s.Evidence[0].Cause
}

// String returns the note after the names of its hosts.
func (n Note) String() string {
	if len(n.Hosts) == 0 {
		return n.Text
	}
	return natural.List(n.Hosts, 10) + ": " + n.Text
}
