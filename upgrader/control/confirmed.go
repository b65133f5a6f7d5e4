package control

import (
	"context"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/confirm"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/report"
)

// checkConfirmed refuses a request that was confirmed for another run than up, or for another state of it. The request
// chooses its command from p, so with that command's compare-and-set the check holds at every protocol level.
func checkConfirmed(ctx context.Context, p ledger.Picture, up *model.Upgrade) error {
	shown, bound := confirm.Pending(ctx)
	var now confirm.State
	switch {
	case !bound:
		return nil
	case up == nil:
	case shown.Kind == confirm.Alerts:
		now = report.AlertsState(p, up)
	case shown.Kind.OfRun():
		now = fsm.RunState(shown.Kind, up)
	default:
		return nil
	}
	if now != shown {
		return shown.Changed()
	}
	return nil
}
