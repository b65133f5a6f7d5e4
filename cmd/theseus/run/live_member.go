package run

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/theseusd/theseus/client"
	"github.com/theseusd/theseus/cmd/theseus/table"
	"github.com/theseusd/theseus/internal/text/natural"
	"github.com/theseusd/theseus/internal/text/timetext"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/kind"
)

// turnSteps lists the steps of a turn, which a member's progress bar counts.
var turnSteps = []model.Step{model.StepClaimed, model.StepDraining, model.StepLeaving, model.StepProbation}

// members returns a line per member. If not all fit, active members come first and the rest are counted.
func (s *scene) members(now time.Time, room int) []line {
	nodes := s.upgrade.Nodes
	if len(nodes) > room {
		nodes = slices.Clone(nodes)
		slices.SortStableFunc(nodes, func(a, b client.Node) int { return cmp.Compare(s.rank(a), s.rank(b)) })
		nodes = nodes[:room-1]
	}
	rows := [][]string{{cmp.Or(s.words.Member, "MEMBER"), "PROGRESS", "STEP", "VERSION", "WORK", "TOOK", "LEFT", "OUT OF SERVICE"}}
	colours := []string{quiet}
	usual := meanTurn(s.upgrade.Nodes)
	for _, n := range nodes {
		took, left := turn(n, now), ""
		if hasTurn(n) && usual > took {
			left = formatDuration(usual - took)
		}
		rows = append(rows, []string{n.Name, bar(n), cmp.Or(s.words.Step[n.Name], step(n)), model.VersionLabel(n.Version, n.DebVersion),
			s.words.Work[n.Name], durationOrEmpty(took), left, outOfService(n)})
		colours = append(colours, s.colourOf(n))
	}
	all := []line{{}}
	for i, text := range aligned(rows) {
		all = append(all, line{text, colours[i]})
	}
	if more := len(s.upgrade.Nodes) - len(nodes); more > 0 {
		all = append(all, line{natural.More(more), quiet})
	}
	return all
}

// aligned aligns the columns of rows, and drops empty columns.
func aligned(rows [][]string) []string {
	var b strings.Builder
	w := tabwriter.NewWriter(&b, 0, 0, 2, ' ', 0)
	for _, row := range rows {
		var cells []string
		for i := range row {
			if slices.ContainsFunc(rows[1:], func(r []string) bool { return r[i] != "" }) {
				cells = append(cells, row[i])
			}
		}
		table.Row(w, cells...)
	}
	w.Flush()
	lines := strings.Split(strings.TrimSuffix(b.String(), "\n"), "\n")
	for i := range lines {
		lines[i] = strings.TrimRight(lines[i], " ")
	}
	return lines
}

// hasTurn reports whether a member has the turn.
func hasTurn(n client.Node) bool { return slices.Contains(turnSteps, model.Step(n.Step)) }

// reachedTarget reports whether a member has reached its target version, which in a rollback is the previous one.
func (s *scene) reachedTarget(n client.Node) bool {
	switch model.Step(n.Step) {
	case model.StepDone, model.StepSkipped:
		return s.upgrade.RollBack == ""
	case model.StepReverted:
		return s.upgrade.RollBack != ""
	}
	return false
}

// rank orders members by how much attention they need.
func (s *scene) rank(n client.Node) int {
	step := model.Step(n.Step)
	switch {
	case hasTurn(n):
		return 0
	case s.reachedTarget(n):
		return 3
	case step == model.StepFailed || step == model.StepReverted:
		return 1
	}
	return 2
}

func (s *scene) colourOf(n client.Node) string {
	return []string{active, bad, quiet, good}[s.rank(n)]
}

// untouched reports whether a rollback had nothing to revert on a member, because the member's turn had not
// come.
func untouched(n client.Node) bool {
	return model.Step(n.Step) == model.StepReverted && len(n.Steps) == 0
}

func step(n client.Node) string {
	if untouched(n) {
		return "not upgraded"
	}
	return kind.StepWord(n.Step, n.Host)
}

// bar returns a progress bar with two cells per completed step.
func bar(n client.Node) string {
	through := slices.Index(turnSteps, model.Step(n.Step)) + 1
	switch model.Step(n.Step) {
	case model.StepDone, model.StepSkipped, model.StepReverted:
		through = len(turnSteps) + 1
	}
	if untouched(n) {
		through = 0
	}
	whole := 2 * (len(turnSteps) + 1)
	return "[" + strings.Repeat("#", 2*through) + strings.Repeat(".", whole-2*through) + "]"
}

// turn returns the duration of a member's current or last turn, or 0.
func turn(n client.Node, now time.Time) time.Duration {
	began := time.Time{}
	for _, s := range n.Steps {
		switch step := model.Step(s.Step); {
		case step == model.StepClaimed:
			began = timetext.Stored(s.Began)
		case step == model.StepWaiting || step == model.StepReverting:
			began = time.Time{}
		}
	}
	if began.IsZero() {
		return 0
	}
	if !hasTurn(n) {
		now = timetext.Stored(n.Steps[len(n.Steps)-1].Began)
	}
	return now.Sub(began)
}

// meanTurn returns the mean duration of the finished turns, or 0.
func meanTurn(nodes []client.Node) (mean time.Duration) {
	count := 0
	for _, n := range nodes {
		if took := turn(n, time.Time{}); model.Step(n.Step) == model.StepDone && took > 0 {
			mean, count = mean+took, count+1
		}
	}
	return mean / time.Duration(max(1, count))
}

func durationOrEmpty(d time.Duration) string {
	if d <= 0 {
		return ""
	}
	return formatDuration(d)
}

// outOfService describes a finished turn's impact on clients.
func outOfService(n client.Node) string {
	if n.Impact == nil || model.Step(n.Step) != model.StepDone {
		return ""
	}
	if n.Impact.Failed > 0 {
		return fmt.Sprintf("%s, failed requests: %d", n.Impact.OutOfService, n.Impact.Failed)
	}
	return n.Impact.OutOfService
}
