package self

import (
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/upgrader/ledger"
)

func TestReaders_ChosenToCheckCanaryWrite(t *testing.T) {
	for _, one := range []struct{ ids, readers []string }{
		{[]string{"n1"}, []string{"n1"}},
		{[]string{"n1", "n2"}, []string{"n2"}},
		{[]string{"n1", "n2", "n3"}, []string{"n2", "n3"}},
	} {
		p := ledger.Picture{Runs: []*model.Upgrade{{}}}
		for _, id := range one.ids {
			p.Default().Members = append(p.Default().Members, model.Progress{ID: id, Step: model.StepWaiting})
		}
		if diff := cmp.Diff(one.readers, readers(p.Default(), "n1")); diff != "" {
			t.Errorf("members %v: %s", one.ids, diff)
		}
	}
}

func TestPassedNote_ListsCanaryChecks(t *testing.T) {
	p := ledger.Picture{Members: map[string]model.Member{"1": {Name: "n1"}, "2": {Name: "n2"}},
		Runs: []*model.Upgrade{{Members: []model.Progress{{ID: "1", Step: model.StepDone}}}}}
	if got := passedNote(p, p.Default(), "1", false); got != "n1: canary passed: write, read; its API was not compared, since no member runs the previous version" {
		t.Error(got)
	}
	p.Default().Members = append(p.Default().Members, model.Progress{ID: "2", Step: model.StepWaiting})
	if got := passedNote(p, p.Default(), "1", true); got != "n1: canary passed: write, remote read, API compatibility" {
		t.Error(got)
	}
}
