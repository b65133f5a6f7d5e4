package transcript

import (
	"strings"

	"github.com/theseusd/theseus/internal/legacy"
	"github.com/theseusd/theseus/model"
)

// Kind is what a line is about.
type Kind string

const (
	KindPhase     Kind = "phase"     // the upgrade is in another phase
	KindStep      Kind = "step"      // a member is in another step
	KindHandOver  Kind = "hand-over" // another member leads
	KindMigration Kind = "migration" // of the data
	KindNote      Kind = "note"      // all else, of a member if one is named
)

// Line is a line of a transcript, with how the cluster stood from then on.
type Line struct {
	At     string `json:"at"` // RFC 3339
	Kind   Kind   `json:"kind"`
	Member string `json:"member,omitempty"` // name; absent: it is about the whole cluster
	Text   string `json:"text"`             // as in the transcript, behind the time

	Phase  model.Phase `json:"phase,omitempty"`  // of the upgrade; absent: no line that is left says so
	Step   model.Step  `json:"step,omitempty"`   // of the member; absent: it has taken none since the line that Begins
	Leader string      `json:"leader,omitempty"` // name, by the hand-overs of the run; absent: they do not say
	Took   string      `json:"took,omitempty"`   // of a hand-over, such as 15ms

	Service string `json:"service,omitempty"` // of the member's step, in an upgrade of services

	Completed bool `json:"completed,omitempty"` // the line records the completion

	pauses bool
}

// Completes reports whether the upgrade was completed with a line.
func (l Line) Completes() bool { return l.Completed }

// Begins reports whether a run or a rollback begins with a line.
func (l Line) Begins() bool {
	return l.Kind == KindPhase && (l.Phase == model.PhaseChecking || l.Phase == model.PhaseReverting)
}

// Read returns the transcript of an upgrade, oldest line first. names are those of the current
// members, by which notes without an event are attributed.
func Read(up *model.Upgrade, names []string) []Line {
	lines, known := make([]Line, len(up.Transcript)), map[string]bool{}
	for _, name := range names {
		known[name] = true
	}
	for i, line := range up.Transcript {
		at, text, _ := strings.Cut(line, " ")
		event, typed := up.Event(i)
		if !typed {
			event = legacy.LineEvent(text, up.Archive.Migrations)
			known[event.Member] = event.Member != ""
		}
		lines[i] = lineOf(at, text, event)
	}
	for i := range len(lines) - len(up.Events) {
		if name := legacy.Subject(lines[i].Text); lines[i].Kind == KindNote && known[name] {
			lines[i].Member = name
		}
	}
	standing(lines)
	lead(lines)
	return lines
}

func lineOf(at, text string, e model.LineEvent) Line {
	l := Line{At: at, Text: text, Kind: Kind(e.Kind), Member: e.Member, Service: e.Service, Phase: e.Phase, Step: e.Step, Leader: e.Leader, Took: e.Took,
		pauses: e.Kind == model.LinePause, Completed: e.Kind == model.LineComplete}
	if l.pauses || l.Completed {
		l.Kind = KindNote
	}
	return l
}
