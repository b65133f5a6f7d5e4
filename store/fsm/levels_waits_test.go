package fsm

import (
	"errors"
	"reflect"
	"testing"

	"github.com/theseusd/theseus/model"
)

func TestGate_Waits(t *testing.T) {
	wait, blame := &model.PatchWait{}, &model.Blame{Explains: []string{"r"}}
	work := model.HostWork{Wait: wait, Earlier: []model.PackageChange{{}}}
	scheduled := model.Archive{Hosts: &model.HostRun{Scheduled: &model.ScheduledPatch{SetAt: "t"}}}
	for _, c := range []gated{
		HostWork{Work: work}, HostWork{Work: model.HostWork{Blame: blame}}, RunBake{Blame: blame},
		HostState{State: &model.PatchState{Wait: wait}},
		PatchAttempt{Attempt: model.PatchAttempt{Wait: wait}}, PatchAttempt{Attempt: model.PatchAttempt{Missed: "t"}},
		HostsStart{Missed: "t"}, HostsStart{Withhold: []model.Withheld{{}}}, HostsStart{Upgrade: model.Upgrade{Archive: scheduled}},
	} {
		if !errors.Is(c.gate(model.Cluster{Level: IdentityLevel}), ErrGate) || c.gate(model.Cluster{Level: ServingLevel}) != nil {
			t.Errorf("%+v must open at level 11", c)
		}
	}
	if got := HostWorkAt(EstateLevel, work); !reflect.DeepEqual(got, model.HostWork{}) {
		t.Errorf("a receipt would have %+v, which released CLIs reject", got)
	}
}
