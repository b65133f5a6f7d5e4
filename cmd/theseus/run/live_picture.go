package run

import (
	"fmt"
	"strings"
	"time"

	"github.com/theseusd/theseus/client"
	"github.com/theseusd/theseus/cmd/theseus/table"
	"github.com/theseusd/theseus/internal/text/timetext"
	"github.com/theseusd/theseus/model"
)

// Fact is a line about the upgrade, such as what it waits for.
type Fact struct {
	Name, Text string
	Until      string // deadline in RFC 3339, shown before the text; "" if unknown
	Bad        bool
}

// scene is the state to draw.
type scene struct {
	upgrade client.Upgrade
	words   Wording
	facts   []Fact
	lines   []string // transcript lines since following began
	colour  bool

	silent time.Time // when members stopped responding, or zero
	why    string
}

// outageDelay is how long an outage must last to be shown. Short outages are normal, since the upgrade also
// restarts the polled member.
const outageDelay = 3 * time.Second

// Colours only repeat what the text says.
const (
	plain  = ""
	good   = "32" // done
	active = "36" // has the turn
	bad    = "31" // failed, or blocked
	quiet  = "2"  // pending, or old
	title  = "1"
)

type line struct{ text, colour string }

// linesOfFact is the most lines that one fact may take.
const linesOfFact = 3

// picture renders a frame that fits the terminal: members, facts and the end of the transcript.
func (s *scene) picture(now time.Time, columns, rows int) []string {
	silent := now.Sub(s.silent)
	now = now.Add(s.upgrade.Ahead)
	room := max(rows, 8) - 1 // the cursor occupies the last row
	all := []line{{s.head(now, columns), title}}
	facts := s.facts
	if !s.silent.IsZero() && silent >= outageDelay {
		facts = append([]Fact{{Name: "no answer", Text: "for " + formatDuration(silent) + ", retrying: " + s.why, Bad: true}}, facts...)
	}
	factRows := factLines(facts, now, columns)
	if len(s.upgrade.Nodes) > 0 {
		all = append(all, s.members(now, max(3, room-len(factRows)-8))...)
	}
	all = append(all, factRows...)
	if left := room - len(all) - 1; left > 0 && len(s.lines) > 0 {
		all = append(all, line{})
		for _, l := range s.lines[max(0, len(s.lines)-left):] {
			all = append(all, line{clock(l), quiet})
		}
	}
	painted := make([]string, 0, room)
	for _, l := range all[:min(len(all), room)] {
		painted = append(painted, s.paint(l, columns))
	}
	return painted
}

// head returns the title line, which ends with the current time.
func (s *scene) head(now time.Time, columns int) string {
	u := s.upgrade
	text, at := "upgrade", now.UTC().Format("15:04:05 UTC")
	from, to := u.Versions()
	of := ""
	if u.OfService() {
		of = " of " + u.Service
	}
	switch {
	case s.words.Title != "":
		text = fmt.Sprintf("%s: %s, %d %%", s.words.Title, client.Standing(u.Status, u.Outcome, u.AskedBy), u.Progress)
	case u.Restart:
		text = fmt.Sprintf("restart%s: %s, %d %%", of, client.Standing(u.Status, u.Outcome, u.AskedBy), u.Progress)
	case u.RollBack == model.BackAsked:
		text = fmt.Sprintf("rollback%s from %s to %s, %d %%", of, to, from, u.Progress)
	case u.To != "":
		text = fmt.Sprintf("upgrade%s from %s to %s: %s, %d %%", of, from, to, client.Standing(u.Status, u.Outcome, u.AskedBy), u.Progress)
	}
	if end := timetext.Stored(u.ExpectedEnd); end.After(now) {
		text += ", about " + formatDuration(end.Sub(now)) + " left"
	}
	return text + strings.Repeat(" ", max(2, columns-1-len(text)-len(at))) + at
}

// factLines renders the facts, each after its name.
func factLines(facts []Fact, now time.Time, columns int) (all []line) {
	width := 0
	for _, f := range facts {
		width = max(width, len(f.Name))
	}
	for _, f := range facts {
		colour, name := plain, f.Name
		if f.Bad {
			colour = bad
		}
		text := f.Text
		if end := timetext.Stored(f.Until); !end.IsZero() {
			text = fmt.Sprintf("%s, in %s; %s", end.UTC().Format(time.TimeOnly), formatDuration(end.Sub(now)), text)
		}
		for _, part := range table.Folded(text, columns-width-3, linesOfFact) {
			all = append(all, line{fmt.Sprintf("%-*s  %s", width, name, part), colour})
			name = ""
		}
	}
	if len(all) > 0 {
		all = append([]line{{}}, all...)
	}
	return all
}

// paint cuts a line to the width, less one column: a full line would wrap.
func (s *scene) paint(l line, columns int) string {
	text := []rune(table.Printable(l.text))
	if most := columns - 1; len(text) > most {
		text = append(text[:max(0, most-3)], []rune("...")...)
	}
	if !s.colour || l.colour == plain {
		return string(text)
	}
	return "\x1b[" + l.colour + "m" + string(text) + "\x1b[0m"
}

// clock shortens a transcript line's timestamp to the time of day.
func clock(line string) string {
	stamp, text, _ := strings.Cut(line, " ")
	if at := timetext.Stored(stamp); !at.IsZero() {
		return at.UTC().Format(time.TimeOnly) + " " + text
	}
	return line
}

// formatDuration formats a duration in whole seconds.
func formatDuration(d time.Duration) string {
	text := max(0, d).Round(time.Second).String()
	if strings.HasSuffix(text, "m0s") {
		text = strings.TrimSuffix(text, "0s")
	}
	return strings.Replace(text, "h0m", "h", 1)
}
