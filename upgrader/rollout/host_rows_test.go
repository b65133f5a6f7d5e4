package rollout

import (
	"testing"

	"github.com/theseusd/theseus/model"
)

func TestHostRows_RepeatLeavesOutLongListsOfIDs(t *testing.T) {
	work := &model.HostWork{Fixes: []model.Fixes{{CVEs: make([]string, 3)}, {CVEs: make([]string, 4000)}}}
	up := &model.Upgrade{Archive: model.Archive{Hosts: &model.HostRun{}}, Members: []model.Progress{{ID: "1", Step: model.StepDone, Host: work}}}
	got := HostRows(up, map[string]model.Member{"1": {}}, nil, "")[0].Host.Fixes
	if len(got[0].CVEs) != 3 || got[1].CVEs != nil || got[1].Unknown == "" || len(work.Fixes[1].CVEs) != 4000 {
		t.Errorf("got %.200v", got)
	}
}
