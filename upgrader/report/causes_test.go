package report

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/upgrader/ledger"
)

func TestCauses_LostWayBack(t *testing.T) {
	lost := &model.PatchWait{Cause: "way-back", Why: "no undo of db"}
	up := &model.Upgrade{ID: "r", Runs: 1, Phase: model.PhaseRolling, Archive: model.Archive{Hosts: &model.HostRun{Patch: true}},
		Members: []model.Progress{{ID: "1", Step: model.StepWaiting, Host: &model.HostWork{Wait: lost}}}}
	p := ledger.Picture{Upgrade: up, Members: map[string]model.Member{"1": {ID: "1", Name: "n1"}}}
	if got := fmt.Sprint(causesOf(p)); !strings.Contains(got, "way-back [n1]  no undo of db") {
		t.Errorf("causes: %s", got)
	}
	choices := Waiting(p).Choices
	if slices.Contains(choices, "wait") || !strings.HasPrefix(choices[0], "theseus run resume r --ignore undo") {
		t.Errorf("choices: %q", choices)
	}
	up.Options.Ignore = []string{model.IgnoreUndo}
	if causes := causesOf(p); len(causes) > 0 || Waiting(p).ForOperator() {
		t.Errorf("the loss is accepted, and the run still waits for %v", causes)
	}
}
