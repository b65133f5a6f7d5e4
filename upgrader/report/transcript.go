package report

import (
	"strings"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/legacy"
)

// The code in transcript*.go joins an upgrade's transcript with its events (step, leader and phase changes),
// and adds the cluster's state at each line.

// LineKind classifies a transcript line.
type LineKind string

const (
	KindPhase     LineKind = "phase"     // the upgrade changed its phase
	KindStep      LineKind = "step"      // a member changed its step
	KindHandOver  LineKind = "hand-over" // leadership was transferred
	KindMigration LineKind = "migration" // an event of a data migration
	KindNote      LineKind = "note"      // any other line; it may name a member
)

// Line is a transcript line, with the cluster's state after it.
type Line struct {
	At     string   `json:"at"` // RFC 3339
	Kind   LineKind `json:"kind"`
	Member string   `json:"member,omitempty"` // name; absent for a line about the whole cluster
	Text   string   `json:"text"`             // the line without its timestamp
	Shown  string   `json:"shown"`            // Text for people, or "" for an internal step

	Phase  model.Phase `json:"phase,omitempty"`  // of the upgrade; absent if no remaining line gives it
	Step   model.Step  `json:"step,omitempty"`   // of the member; absent if it has had none since the run or rollback began
	Leader string      `json:"leader,omitempty"` // name, inferred from the run's hand-overs; absent if unknown
	Took   string      `json:"took,omitempty"`   // of a hand-over, such as 15ms

	Service string `json:"service,omitempty"` // of the member's step, in an upgrade of services

	Completed bool `json:"completed,omitempty"` // the line records the completion

	pauses bool
}

// Completes reports whether the line records the upgrade's completion.
func (l Line) Completes() bool { return l.Completed }

// Begins reports whether the line starts a run or a rollback.
func (l Line) Begins() bool {
	return l.Kind == KindPhase && (l.Phase == model.PhaseChecking || l.Phase == model.PhaseReverting)
}

// ReadTranscript returns the transcript of an upgrade, oldest line first. names holds the current members' names, which
// are used to attribute notes that have no event.
func ReadTranscript(up *model.Upgrade, names []string) []Line {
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
		if up.Runs > 0 && !up.KeepsResult() {
			lines[i].Shown = legacy.ShownLine(text)
		}
	}
	for i := range len(lines) - len(up.Events) {
		if name := legacy.Subject(lines[i].Text); lines[i].Kind == KindNote && known[name] {
			lines[i].Member = name
		}
	}
	fillState(lines)
	inferLeaders(lines)
	return lines
}

func lineOf(at, text string, e model.LineEvent) Line {
	l := Line{At: at, Text: text, Shown: shown(text, e),
		Kind: LineKind(e.Kind), Member: e.Member, Service: e.Service, Phase: e.Phase, Step: e.Step, Leader: e.Leader, Took: e.Took,
		pauses: e.Kind == model.LinePause, Completed: e.Kind == model.LineComplete}
	if l.pauses || l.Completed {
		l.Kind = KindNote
	}
	return l
}

// shown returns what people see of a line. A summary has the result and its causes.
func shown(text string, e model.LineEvent) string {
	switch {
	case e.Role == model.LineRoutine:
		return ""
	case e.Role == model.LineResult && e.Kind == model.LineStep:
		return e.Member + ": " + string(e.Step)
	case e.Role == model.LineResult:
		return string(e.Phase)
	}
	return text
}

// BriefLines returns Line.Shown by index, for the lines that have a role. It returns nil if there is none.
func BriefLines(up *model.Upgrade) map[int]string {
	brief := map[int]string{}
	for i, line := range up.Transcript {
		if event, _ := up.Event(i); event.Role != "" {
			brief[i] = shown(line, event)
		}
	}
	if len(brief) == 0 {
		return nil
	}
	return brief
}
