package rollout

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/table/drawn"
)

func TestDrawing_MatchesDocs(t *testing.T) {
	drawn.Check(t, "../../docs/dev/state-machine.md", "upgrader/rollout", drawing())
}

func drawing() string {
	var b strings.Builder
	drawEdges(&b, phaseEdges())
	b.WriteString("\n")
	drawEdges(&b, stepEdges())
	drawPhases(&b, "The normal path", ordinaryPhases())
	drawSteps(&b, ordinarySteps())
	drawPhases(&b, "Tried first: requests and failures", urgentPhases())
	drawSteps(&b, urgentSteps())
	drawPhases(&b, "Tried last: timeouts and late members", latePhases())
	drawSteps(&b, lateSteps())
	drawPhases(&b, "Rollback", rollbackPhases())
	drawPhases(&b, "Work left from the previous upgrade", leftoverPhases())
	drawPhases(&b, "Without an upgrade on record", idlePhases())
	return b.String()
}

// edge is a transition between two states. The tables give its conditions.
type edge struct{ from, to string }

func phaseEdges() []edge {
	all := []edge{{"[*]", "staged"}, {"staged", "checking"}, {"failed", "checking"}}
	for _, r := range phases() {
		for _, in := range r.in {
			all = append(all, edge{string(in), diagramState(string(r.to))})
		}
	}
	return all
}

func stepEdges() []edge {
	all := []edge{{"[*]", "waiting"}, {"done", "reverting"}}
	for _, r := range steps() {
		for _, at := range r.at {
			all = append(all, edge{string(at), string(r.to)}, edge{string(at), string(rollbackStep(r))})
		}
	}
	return all
}

func drawEdges(b *strings.Builder, all []edge) {
	b.WriteString("```mermaid\nstateDiagram-v2\n")
	for i, e := range all {
		if e.to != "" && e.to != e.from && !slices.Contains(all[:i], e) {
			fmt.Fprintf(b, "  %s --> %s\n", e.from, e.to)
		}
	}
	b.WriteString("```\n")
}

func drawPhases(b *strings.Builder, title string, rows []phaseRow) {
	fmt.Fprintf(b, "\n### %s\n\n| phase | who | when | then |\n|---|---|---|---|\n", title)
	for _, r := range rows {
		fmt.Fprintf(b, "| %s | %s | %s | %s |\n", list(r.in), r.who, r.when, describeAction(r.does, string(r.to)))
	}
}

func drawSteps(b *strings.Builder, rows []stepRow) {
	b.WriteString("\n| step of the turn | who | when | then |\n|---|---|---|---|\n")
	for _, r := range rows {
		words := describeAction(r.does, string(r.to))
		if to := rollbackStep(r); to != "" {
			words += fmt.Sprintf(", in a rollback → %s", to)
		}
		fmt.Fprintf(b, "| %s | %s | %s | %s |\n", list(r.at), r.who, r.when, words)
	}
}

// rollbackStep returns a row's target step in a rollback, or "" if it is the same as in an upgrade.
func rollbackStep(r stepRow) model.Step {
	if s, is := r.does(exampleSituation(true)).Body.(fsm.TurnStep); is && r.to != "" && s.To != r.to {
		return s.To
	}
	return ""
}

func list[W ~string](words []W) string {
	var all []string
	for _, w := range words {
		all = append(all, string(w))
	}
	return strings.Join(all, ", ")
}

func diagramState(state string) string {
	if state == string(cleared) {
		return "[*]"
	}
	return state
}

// describeAction describes a row's effect, command and target state.
func describeAction(does func(Situation) Action, to string) string {
	a := does(exampleSituation(false))
	words := []string{}
	if a.Do != "" {
		words = append(words, string(a.Do))
	}
	if a.Op != "" {
		words = append(words, "`"+string(a.Op)+"`")
	}
	if to != "" {
		words = append(words, "→ "+to)
	}
	return strings.Join(slices.Compact(words), " ")
}
