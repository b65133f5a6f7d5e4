package control

import (
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/rollout"
)

// Rows returns the member rows for a new run, keeping the previous run's results. The IDs in
// exclude get excluded rows.
func Rows(p ledger.Picture, before *model.Upgrade, exclude []string) []model.Progress {
	return rollout.RowsOf(before, p.Members, p.Origin, exclude, ledger.Stamp())
}

// RowsFor returns the rows for a start of a run with these options.
func RowsFor(p ledger.Picture, run *model.Upgrade, o model.Options) []model.Progress {
	up := *run
	up.Options = o
	return Rows(p, &up, o.Exclude)
}
