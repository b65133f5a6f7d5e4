package patch

import (
	"cmp"
	"slices"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/legacy"
	"github.com/theseusd/theseus/upgrader/ledger"
)

// behindAtLevel10 returns no host while one that has the proven versions is unhealthy, since they may be the cause.
func (s scheduleFacts) behindAtLevel10(p ledger.Picture) []string {
	ill := func(id string) bool { return hasIllService(p.Members[id]) }
	if len(s.progress.Proven) == 0 || slices.ContainsFunc(slices.Concat(s.first, s.progress.Reached), ill) {
		return nil
	}
	return those(s.others, func(id string) bool { return !slices.Contains(s.progress.Reached, id) })
}

// lastAttempt returns the last attempt of a schedule, with the fields that protocol level 10 has kept elsewhere.
func (s scheduleFacts) lastAttempt(p ledger.Picture) model.PatchAttempt {
	a := *cmp.Or(s.Last, &model.PatchAttempt{})
	if s.progress.Trying == "" {
		return a
	}
	if s.progress.Trying != a.Closes {
		a.Missed = s.progress.Trying
	}
	var first []model.Member
	for _, id := range s.first {
		first = append(first, p.Members[id])
	}
	if a.Refusal != "" && !s.progress.Ready {
		a.Wait = legacy.RefusalWait(a, hostRuns(p), first)
	}
	return a
}
