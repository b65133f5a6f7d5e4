package model

// LineKind classifies a transcript line.
type LineKind string

const (
	LinePhase     LineKind = "phase"     // the upgrade entered another phase
	LineStep      LineKind = "step"      // a member entered another step
	LineHandOver  LineKind = "hand-over" // a member handed leadership over
	LineMigration LineKind = "migration"
	LinePause     LineKind = "pause"
	LineComplete  LineKind = "complete"
	LineNote      LineKind = "note"
)

// LineEvent is the structured form of a transcript line, so that programs need not parse its text.
type LineEvent struct {
	Kind    LineKind `json:"kind"`
	Phase   Phase    `json:"phase,omitempty"`   // set for LinePhase
	Member  string   `json:"member,omitempty"`  // name
	Service string   `json:"service,omitempty"` // the service of the member's row
	Step    Step     `json:"step,omitempty"`    // set for LineStep
	Leader  string   `json:"leader,omitempty"`  // set for LineHandOver: the name of the new leader
	Took    string   `json:"took,omitempty"`    // set for LineHandOver
	Role    LineRole `json:"role,omitempty" level:"13"`
}

// LineRole marks a transcript line that people do not need whole.
type LineRole string

const (
	LineRoutine LineRole = "routine" // it is about an internal step
	LineResult  LineRole = "result"  // it ends a turn or a run, and repeats the result that a summary gives
)

// Event returns the event of line i of the transcript. Lines that were written below protocol
// level 7 have none.
func (u *Upgrade) Event(i int) (e LineEvent, typed bool) {
	if i -= len(u.Transcript) - len(u.Events); i < 0 {
		return e, false
	}
	return u.Events[i], true
}
