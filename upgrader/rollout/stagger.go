package rollout

import (
	"time"

	"github.com/theseusd/theseus/internal/kind"
	"github.com/theseusd/theseus/model"
)

// In a large cluster, the members do their trial runs and verifications a few at a time. All at once, they would
// overload the leader, and any machine that several of them share.
const (
	staggerAbove = 16 // members
	staggerWidth = 4  // members at a time
	// staggerStep is the longest wait for each earlier member, which may be slow or down. If members begin faster
	// than a shared machine ends their trial runs, these pile up and starve the voters.
	staggerStep = 5 * time.Second
)

// Staggered returns the members that wait for earlier ones, and how long after the start of the phase each may begin
// regardless.
func Staggered(u *model.Upgrade) map[string]time.Duration {
	if longestStagger(u) == 0 {
		return nil
	}
	waits, awaited, ahead := map[string]time.Duration{}, Awaited(u), 0
	for i, p := range u.Members {
		if !awaited[p.ID] {
			continue
		}
		if ahead++; ahead > staggerWidth {
			waits[p.ID] = time.Duration(i) * staggerStep
		}
	}
	return waits
}

func longestStagger(u *model.Upgrade) time.Duration {
	if len(u.Members) <= staggerAbove || !kind.Of(u).MovesCluster {
		return 0
	}
	return time.Duration(len(u.Members)) * staggerStep
}
