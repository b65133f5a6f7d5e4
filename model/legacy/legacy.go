// Package legacy recovers state from the text of records that were written at an earlier protocol level,
// which had no field for that state. Callers use the field if it is set. The texts here must not change,
// because stored records have them.
package legacy

import (
	"slices"
	"strings"

	"github.com/theseusd/theseus/model"
)

// Below level 7, a transcript line has no event. These fragments identify its kind.
const (
	Started    = "started"
	PausedBy   = "paused by "
	HandedOver = "handed leadership to "
	BackOn     = "back on "                  // a member is back on the previous version, and waits
	ItsTurn    = "its turn to be reverted"   // a turn of a rollback was granted
	Unfit      = "there, and it is reverted" // ends the line that reports a failed canary
	Restarting = "restarting (timeout "      // begins the line for the step "leaving"
)

// LineEvent returns the event of a transcript line, given without its time. The event names a member only if
// the line is about a step or a hand-over.
func LineEvent(text string, migrations []model.Migration) model.LineEvent {
	subject, what, _ := strings.Cut(text, ": ")
	rest, handedOver := strings.CutPrefix(what, HandedOver)
	switch phase, step := phaseIn(text), stepIn(what); {
	case slices.ContainsFunc(migrations, func(m model.Migration) bool { return m.Name == subject }):
		return model.LineEvent{Kind: model.LineMigration}
	case phase != "":
		return model.LineEvent{Kind: model.LinePhase, Phase: phase}
	case step != "":
		return model.LineEvent{Kind: model.LineStep, Member: subject, Step: step}
	case handedOver:
		leader, took, _ := strings.Cut(rest, " in ")
		return model.LineEvent{Kind: model.LineHandOver, Member: subject, Leader: leader, Took: took}
	case strings.HasPrefix(text, PausedBy):
		return model.LineEvent{Kind: model.LinePause}
	case strings.HasPrefix(text, "completed") && strings.Contains(text, ": cluster version "):
		return model.LineEvent{Kind: model.LineComplete}
	}
	return model.LineEvent{Kind: model.LineNote}
}

// phaseIn returns the phase whose start a transcript line announces, or "".
func phaseIn(text string) model.Phase {
	word, _, _ := strings.Cut(text, ": ")
	switch phase := model.Phase(word); {
	case slices.Contains([]model.Phase{model.PhaseRolling, model.PhaseVerifying, model.PhaseMigrating, model.PhaseFinished, model.PhaseFailed}, phase):
		return phase
	case strings.HasPrefix(text, Started+" "):
		return model.PhaseChecking
	case strings.HasPrefix(text, RollingBack):
		return model.PhaseReverting
	case strings.HasPrefix(text, "rolled back to "):
		return model.PhaseFailed
	case strings.HasPrefix(text, "staged "):
		return model.PhaseStaged
	}
	return ""
}

// stepIn returns the step whose start a transcript line announces, or "". It takes the text after the
// member's name.
func stepIn(what string) model.Step {
	switch word := model.Step(what[:strings.IndexAny(what+":", ":,")]); {
	case slices.Contains([]model.Step{model.StepWaiting, model.StepClaimed, model.StepDraining, model.StepLeaving, model.StepProbation, model.StepDone,
		model.StepSkipped, model.StepFailed, model.StepReverting, model.StepReverted}, word):
		return word
	case strings.HasPrefix(what, Restarting):
		return model.StepLeaving
	case strings.HasPrefix(what, BackOn):
		return model.StepWaiting
	case what == ItsTurn || strings.HasSuffix(what, Unfit):
		return model.StepReverting
	}
	return ""
}

// Subject returns the member's name with which a note begins. The result may be any text if the
// note is not about a member.
func Subject(note string) string {
	name, _, _ := strings.Cut(note, ": ")
	return name
}

// The rest of this file is for records written below protocol level 8.

// Prefixes of the transcript lines about a schedule.
const (
	Scheduled = "scheduled by "
	Cancelled = "schedule cancelled by "
	Refused   = "scheduled start, not yet: "
	Dropped   = "schedule dropped: "
)

// ScheduleState returns Upgrade.ScheduleState from a transcript.
func ScheduleState(transcript []string) (s model.ScheduleState) {
	for _, line := range transcript {
		at, text, _ := strings.Cut(line, " ")
		switch refusal, refused := strings.CutPrefix(text, Refused); {
		case strings.HasPrefix(text, Scheduled):
			s = model.ScheduleState{Made: at}
		case refused:
			s.Issues = append(s.Issues, refusal)
		case strings.HasPrefix(text, Dropped):
			s.Issues = []string{text}
		case strings.HasPrefix(text, Cancelled), strings.HasPrefix(text, Started):
			s.Issues = nil
		}
	}
	return s
}

// NoPreviousBinary begins the issue of a member that has lost its previous binary.
const NoPreviousBinary = "cannot be rolled back: "

// LostBinary returns Member.LostBinary from a member's issues.
func LostBinary(issues []string) string {
	for _, issue := range issues {
		if strings.HasPrefix(issue, NoPreviousBinary) {
			return issue
		}
	}
	return ""
}

// PausedAt returns JobMigration.PausedAt, or "" if the job's log no longer has it.
func PausedAt(j *model.Job) string {
	for _, line := range slices.Backward(j.Log) {
		if at, text, _ := strings.Cut(line, " "); strings.HasPrefix(text, "paused ") {
			return at
		}
	}
	return ""
}

// HoldAfter begins Pause.By if the option hold-after has paused the run.
const HoldAfter = "hold-after "

// HeldAfter infers Pause.HoldAfter from Pause.By.
func HeldAfter(by string) bool { return strings.HasPrefix(by, HoldAfter) }

// StalledBy begins JobMigration.Paused for a stalled migration. It cannot be a user's name.
const StalledBy = "theseus: "

// Stalled infers JobMigration.Stalled.
func Stalled(m *model.JobMigration) bool { return strings.HasPrefix(m.Paused, StalledBy) }

// RevertedUnhealthy is the reason of a row with Progress.LeftUnhealthy.
const RevertedUnhealthy = "runs the previous tree, and is not healthy while other hosts are not"

// LeftUnhealthy infers Progress.LeftUnhealthy.
func LeftUnhealthy(p model.Progress) bool { return p.Reason == RevertedUnhealthy }
