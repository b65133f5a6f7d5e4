package transcript

import (
	"strings"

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

	pauses, completes bool
}

// Completes reports whether the upgrade was completed with a line.
func (l Line) Completes() bool { return l.completes }

// Begins reports whether a run or a rollback begins with a line.
func (l Line) Begins() bool {
	return l.Kind == KindPhase && (l.Phase == model.PhaseChecking || l.Phase == model.PhaseReverting)
}

// Read is the transcript of an upgrade, the oldest line first. Members are known by their names,
// and those that have left by their steps.
func Read(up *model.Upgrade, names []string) []Line {
	lines := make([]Line, 0, len(up.Transcript))
	for i, text := range up.Transcript {
		if event, typed := up.Event(i); typed {
			lines = append(lines, lineOf(text, event))
		} else {
			lines = append(lines, read(text, up.Archive.Migrations))
		}
	}
	attribute(lines[:max(0, len(lines)-len(up.Events))], names)
	standing(lines)
	lead(lines)
	return lines
}

// lineOf returns a line that has an event.
func lineOf(text string, e model.LineEvent) Line {
	l := Line{Kind: Kind(e.Kind), Member: e.Member, Service: e.Service, Phase: e.Phase, Step: e.Step, Leader: e.Leader, Took: e.Took,
		pauses: e.Kind == model.LinePause, completes: e.Kind == model.LineComplete}
	l.At, l.Text, _ = strings.Cut(text, " ")
	if l.pauses || l.completes {
		l.Kind = KindNote
	}
	return l
}
