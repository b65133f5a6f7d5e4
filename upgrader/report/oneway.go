package report

import (
	"fmt"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/kind"
	"github.com/theseusd/theseus/upgrader/ledger"
)

// resyncChoice returns the remedy for when the previous version cannot read the canary's records, or "". In
// that state a start is refused because the records differ, and a rollback fails. The other members are not
// upgraded yet, so their records are still readable.
func resyncChoice(p ledger.Picture, up *model.Upgrade) string {
	if up.Proof == nil || up.Proof.Unfit || len(up.Proof.Findings) == 0 || up.Back == model.BackDone {
		return ""
	}
	for id, m := range p.Members {
		if up.Archive.RunsOn(m) != (id == up.Proof.Member) {
			return ""
		}
	}
	return fmt.Sprintf("make an empty file named resync in the data directory of %s, and restart it: it copies the other members' records, which %s can read; then %s",
		p.Members[up.Proof.Member].Name, up.From, kind.ChoicesOf(up).Rollback)
}
