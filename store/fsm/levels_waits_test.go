package fsm

import (
	"reflect"
	"testing"

	"github.com/theseusd/theseus/model"
)

func TestGate_Waits(t *testing.T) {
	wait, blame := &model.PatchWait{}, &model.Blame{Explains: []string{"r"}}
	work := model.HostWork{Wait: wait, Earlier: []model.PackageChange{{}}}
	scheduled := model.Archive{Hosts: &model.HostRun{Scheduled: &model.ScheduledPatch{SetAt: "t"}}}
	wantOpenAt(t, ServingLevel,
		New(OpHostWork, HostWork{Work: work}),
		New(OpHostWork, HostWork{Work: model.HostWork{Blame: blame}}),
		New(OpHostWork, HostWork{Work: model.HostWork{Stage: model.HostAwaitingStop}}),
		New(OpRunBake, RunBake{Blame: blame}),
		New(OpHostState, HostState{State: &model.PatchState{Wait: wait}}),
		New(OpPatchAttempt, PatchAttempt{Attempt: model.PatchAttempt{Wait: wait}}),
		New(OpPatchAttempt, PatchAttempt{Attempt: model.PatchAttempt{Missed: "t"}}),
		New(OpHostsStart, HostsStart{Missed: "t"}),
		New(OpHostsStart, HostsStart{Withhold: []model.Withheld{{}}}),
		New(OpHostsStart, HostsStart{Upgrade: model.Upgrade{Archive: scheduled}}))
	if got := HostWorkAt(EstateLevel, work); !reflect.DeepEqual(got, model.HostWork{}) {
		t.Errorf("a receipt would have %+v, which released CLIs reject", got)
	}
}

func TestGate_ApprovalNotice(t *testing.T) {
	wantOpenAt(t, DataLevel, New(OpNoticePut, NoticePut{Notice: model.Notice{Type: model.NoticeApproval}}))
}
