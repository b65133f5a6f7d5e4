package start

import (
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/rollout"
)

// Rows are the members as a run begins with them, also those that it leaves out, by id in
// exclude. What came of them in the run before stays.
func Rows(p ledger.Picture, before *model.Upgrade, exclude []string) []model.Progress {
	if before.OfServices() {
		return rollout.ServiceRows(before.Archive, p.Members, before, exclude, ledger.Stamp())
	}
	return rollout.Rows(p.Members, p.Origin, before, exclude, ledger.Stamp())
}
