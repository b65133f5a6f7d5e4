package rollout

import (
	"cmp"
	"slices"
	"time"

	"github.com/theseusd/theseus/internal/text/timetext"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/kind"
	"github.com/theseusd/theseus/model/spec"
	"github.com/theseusd/theseus/store/fsm"
)

// leaveSilentHost ends the checks of a silent host on its behalf, so that a scheduled patch or the undo of a run reaches the
// other hosts. A first host is awaited, because its silence may come from an earlier patch.
func leaveSilentHost(v Situation) Action {
	if !kind.Of(v.U).LeavesSilentHosts(v.U.Archive) {
		return Action{}
	}
	for _, row := range v.U.Members {
		if row.Checked == v.U.Runs || row.Step != model.StepWaiting || slices.Contains(v.U.Options.First, row.ID) {
			continue
		}
		if v.Absent[row.ID] <= v.silenceLimit() {
			continue
		}
		if !spec.LeftBehind(row) {
			work := model.HostWork{LeftBehind: true}
			return Action{Op: fsm.OpHostWork, Body: fsm.HostWork{ID: v.U.ID, Run: v.U.Runs, Member: row.ID, Work: work}}
		}
		why := "it has not answered for " + timetext.Span(v.silenceLimit())
		return Action{Op: fsm.OpUpgradeChecked, Body: fsm.UpgradeChecked{ID: v.U.ID, Run: v.U.Runs, Member: row.ID,
			Findings: []string{why}, Note: v.name(row.ID) + ": left behind: " + why}}
	}
	return Action{}
}

// silenceLimit returns how long the checks wait for a silent host.
func (v Situation) silenceLimit() time.Duration {
	o := v.U.Options
	if v.Yields { // it may be rebooting for another run
		return max(o.Await, ReturnLimit(o))
	}
	return cmp.Or(o.Await, checkingLimit)
}
