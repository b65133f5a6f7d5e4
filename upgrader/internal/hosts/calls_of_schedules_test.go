package hosts

import (
	"testing"
	"time"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/ledger"
)

func TestStalledSchedule_AfterUndo(t *testing.T) {
	status := model.PatchScheduleStatus{Last: &model.PatchAttempt{At: "2", Closes: "9", Refusal: "db is not healthy"}}
	for ended, want := range map[string]int{"1": 1, "3": 0} {
		undo := &model.Upgrade{Phase: model.PhaseFinished, Ended: ended, Archive: model.Archive{Hosts: &model.HostRun{Patch: true, Undo: true}}}
		if calls := stalledSchedule(ledger.Picture{Upgrade: undo}, status, fsm.ScheduleProgress{Trying: "0"}, time.Now()); len(calls) != want {
			t.Errorf("with an undo that has ended at %s, the calls are %+v", ended, calls)
		}
	}
}
