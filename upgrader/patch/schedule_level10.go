package patch

import (
	"cmp"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/legacy"
	"github.com/theseusd/theseus/upgrader/ledger"
)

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
