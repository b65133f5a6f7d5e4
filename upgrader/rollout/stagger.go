package rollout

import (
	"time"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/kind"
)

// In a large cluster, the members do their trial runs, their verifications and the restarts of a wave a few at a time. All at
// once, they would overload the leader, and any machine that several of them share. The probations of a wave overlap.
const (
	largeCluster = 16 // members; a cluster with more is large
	staggerWidth = 4  // members at a time
	// staggerPatience is how long no member may finish before staggerWidth more begin. The earlier ones are slow then, or down.
	staggerPatience = 15 * time.Second
	staggerStep     = 5 * time.Second // added to the time limit of the phase or the wave for each member
)

// Queued returns the members that wait for earlier ones. Each begins regardless once none has finished for its duration.
func Queued(u *model.Upgrade) map[string]time.Duration {
	if longestStagger(u) == 0 {
		return nil
	}
	pauses, awaited, ahead := map[string]time.Duration{}, Awaited(u), 0
	for _, p := range u.Members {
		if !awaited[p.ID] || p.Step == model.StepProbation {
			continue
		}
		if ahead >= staggerWidth {
			pauses[p.ID] = time.Duration(ahead/staggerWidth) * staggerPatience
		}
		ahead++
	}
	return pauses
}

func longestStagger(u *model.Upgrade) time.Duration {
	if len(u.Members) <= largeCluster || !kind.Of(u).MovesCluster {
		return 0
	}
	return time.Duration(len(u.Members)) * staggerStep
}
