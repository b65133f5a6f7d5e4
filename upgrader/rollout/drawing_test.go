package rollout

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/theseusd/theseus/internal/testrig/drawn"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
)

func TestDrawing_MatchesDocs(t *testing.T) {
	drawn.Check(t, "../../docs/dev/state-machine.md", "upgrader/rollout", drawing())
}

func drawing() string {
	var b strings.Builder
	drawEdges(&b, phaseEdges())
	b.WriteString("\n")
	drawEdges(&b, stepEdges())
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

// rollbackStep returns a row's target step in a rollback, or "" if it is the same as in an upgrade.
func rollbackStep(r stepRow) model.Step {
	if s, is := r.does(exampleSituation(true)).Body.(fsm.TurnStep); is && r.to != "" && s.To != r.to {
		return s.To
	}
	return ""
}

func diagramState(state string) string {
	if state == string(cleared) {
		return "[*]"
	}
	return state
}
