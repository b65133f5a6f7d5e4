package upgrader

import (
	"github.com/theseusd/theseus/internal/kind"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/upgrader/impact"
	"github.com/theseusd/theseus/upgrader/rollout"
)

// favored returns the members that need the log without delay: those with a turn, their probers, and those that later
// members wait for. It leaves out a step that all members take at once.
func favored(up *model.Upgrade) (ids []string) {
	if up == nil {
		return nil
	}
	later := rollout.Staggered(up)
	for id := range rollout.Awaited(up) {
		if up.Turn != nil || len(later) > 0 && later[id] == 0 {
			ids = append(ids, id)
		}
	}
	if kind.Of(up).MovesCluster {
		for _, turn := range up.Turns() {
			ids = append(ids, impact.Probers(up, turn.Member)...)
		}
	}
	return ids
}
