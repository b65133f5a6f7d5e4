package upgrader

import (
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/kind"
	"github.com/theseusd/theseus/upgrader/receipt"
	"github.com/theseusd/theseus/upgrader/rollout"
)

// favored returns the members that need the log without delay: those with a turn, their probers, and those that later
// members wait for. It leaves out a step that all members take at once, and a probation that the leader ends.
func favored(up *model.Upgrade) (ids []string) {
	if up == nil {
		return nil
	}
	later := rollout.Queued(up)
	for _, turn := range up.Turns() {
		if !kind.Of(up).MovesCluster {
			ids = append(ids, turn.Member)
		} else if row := up.Member(turn.Member); row != nil && row.Step != model.StepProbation && later[row.ID] == 0 {
			ids = append(ids, turn.Member)
			ids = append(ids, receipt.Probers(up, turn.Member)...)
		}
	}
	if up.Turn == nil && len(later) > 0 {
		for id := range rollout.Awaited(up) {
			if later[id] == 0 {
				ids = append(ids, id)
			}
		}
	}
	return ids
}
