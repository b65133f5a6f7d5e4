package report

import (
	"slices"
	"strings"
	"testing"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/upgrader/ledger"
)

func TestFailedWait_UndoneInBake(t *testing.T) {
	work := &model.HostWork{After: model.Boot{ID: "b"}, Undo: &model.HostUndo{},
		Packages: []model.PackageChange{{Name: "kv", From: "1", To: "2"}}}
	up := &model.Upgrade{ID: "u", Runs: 1, Phase: model.PhaseFailed, Archive: model.Archive{Hosts: &model.HostRun{Patch: true}}}
	up.Members = []model.Progress{
		{ID: "a", Step: model.StepFailed, Host: work, Reason: "during the bake: kv 2 was undone by `theseus host undo`", Withdrawn: true},
		{ID: "b", Step: model.StepDone, Host: work},
	}
	p := ledger.Picture{Runs: []*model.Upgrade{up}, Members: map[string]model.Member{"a": {ID: "a", Name: "n1"}, "b": {ID: "b", Name: "n2"}}}
	var got []string
	for _, choice := range Waiting(p, p.Default()).Choices {
		command, _, _ := strings.Cut(choice, ":")
		got = append(got, command)
	}
	if want := []string{"theseus run undo u", "theseus run resume u", "theseus run stop u"}; !slices.Equal(got, want) {
		t.Errorf("the choices are %q, want %q", got, want)
	}
}
