package report

import (
	"fmt"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/upgrader/ledger"
)

// chooseRecords is what helps where the version before cannot read what the first member has
// written; or "". A start is refused then, since records differ, and a rollback fails. The
// others have not gone, and have records that it can read.
func chooseRecords(p ledger.Picture) string {
	up := p.Upgrade
	if up.Proof == nil || up.Proof.Unfit || len(up.Proof.Findings) == 0 || up.Back == model.BackDone {
		return ""
	}
	for id, m := range p.Members {
		if up.Archive.RunsOn(m) != (id == up.Proof.Member) {
			return ""
		}
	}
	return fmt.Sprintf("make an empty file named resync in the data directory of %s, and restart it: it copies the other members' records, which %s can read; then %s",
		p.Members[up.Proof.Member].Name, up.From, ChooseBack)
}
