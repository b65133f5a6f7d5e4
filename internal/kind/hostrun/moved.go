package hostrun

import (
	"github.com/theseusd/theseus/internal/estate/dispatch"
	"github.com/theseusd/theseus/model"
)

// These names remain until their callers use package dispatch.
var (
	BakeTime  = dispatch.BakeTime
	Baking    = dispatch.Baking
	Due       = dispatch.Due
	HadTurn   = dispatch.HadTurn
	Halted    = dispatch.Halted
	Undoing   = dispatch.Undoing
	Parallel  = dispatch.Parallel
	FreeTurns = dispatch.FreeTurns
)

// Dispatched reports whether each host of a patch or a reboot begins as soon as its groups allow. up may be nil.
func Dispatched(up *model.Upgrade) bool {
	return up != nil && up.Archive.Hosts != nil && up.Options.Beside()
}

// Reboots reports whether a host is known to reboot in its turn.
func Reboots(up *model.Upgrade, row model.Progress) bool {
	return row.Host != nil && row.Host.Reboot || up.Archive.Hosts != nil && up.Archive.Hosts.Reboot == model.RebootAlways
}
