package transcript

import (
	"slices"
	"strings"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/upgrader/rollout"
	"github.com/theseusd/theseus/upgrader/schedule"
)

// Lines that were written below protocol level 7 have no events. Their texts are fixed, and are parsed here.

// read is what a line says by itself.
func read(text string, migrations []model.Migration) Line {
	l := Line{Kind: KindNote}
	l.At, l.Text, _ = strings.Cut(text, " ")
	l.pauses = strings.HasPrefix(l.Text, rollout.PausedBy)
	l.completes = strings.HasPrefix(l.Text, "completed") && strings.Contains(l.Text, ": cluster version ")
	subject, what, _ := strings.Cut(l.Text, ": ")
	if slices.ContainsFunc(migrations, func(m model.Migration) bool { return m.Name == subject }) {
		l.Kind = KindMigration
		return l
	}
	if l.Phase = phaseIn(l.Text); l.Phase != "" {
		l.Kind = KindPhase
		return l
	}
	if l.Step = stepIn(what); l.Step != "" {
		l.Kind, l.Member = KindStep, subject
		return l
	}
	if rest, moved := strings.CutPrefix(what, rollout.HandedOver); moved {
		l.Kind, l.Member = KindHandOver, subject
		l.Leader, l.Took, _ = strings.Cut(rest, " in ")
	}
	return l
}

// phaseIn is the phase that an upgrade enters by a line, or "".
func phaseIn(text string) model.Phase {
	word, _, _ := strings.Cut(text, ": ")
	switch phase := model.Phase(word); {
	case slices.Contains([]model.Phase{model.PhaseRolling, model.PhaseVerifying, model.PhaseMigrating, model.PhaseFinished, model.PhaseFailed}, phase):
		return phase
	case strings.HasPrefix(text, schedule.NoteStarted+" "):
		return model.PhaseChecking
	case strings.HasPrefix(text, "rolling back to "):
		return model.PhaseReverting
	case strings.HasPrefix(text, "rolled back to "):
		return model.PhaseFailed
	case strings.HasPrefix(text, "staged "):
		return model.PhaseStaged
	}
	return ""
}

// stepIn is the step that a member enters by what is said of it, or "".
func stepIn(what string) model.Step {
	switch word := model.Step(what[:max(0, strings.IndexAny(what+":", ":,"))]); {
	case slices.Contains([]model.Step{model.StepWaiting, model.StepClaimed, model.StepDraining, model.StepLeaving, model.StepProbation, model.StepDone,
		model.StepSkipped, model.StepFailed, model.StepReverting, model.StepReverted}, word):
		return word
	case strings.HasPrefix(what, rollout.BackOn):
		return model.StepWaiting
	case what == rollout.ItsTurn || strings.HasSuffix(what, rollout.Unfit):
		return model.StepReverting
	}
	return ""
}

// attribute names the member that a line is about where the line alone does not tell.
func attribute(lines []Line, names []string) {
	known := map[string]bool{}
	for _, name := range names {
		known[name] = true
	}
	for _, l := range lines {
		if l.Member != "" {
			known[l.Member] = true
		}
	}
	for i := range lines {
		if name, _, _ := strings.Cut(lines[i].Text, ": "); lines[i].Kind == KindNote && known[name] {
			lines[i].Member = name
		}
	}
}
