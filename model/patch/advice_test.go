package patch

import (
	"slices"
	"testing"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/spec"
)

func TestUndoChoices_FailedInBake(t *testing.T) {
	work := &model.HostWork{After: model.Boot{ID: "b"}, Undo: &model.HostUndo{},
		Packages: []model.PackageChange{{Name: "kv", From: "1", To: "2"}}}
	up := &model.Upgrade{ID: "u", Phase: model.PhaseFailed, Archive: model.Archive{Hosts: &model.HostRun{Patch: true}}}
	up.Options.More = map[string]string{model.OptionFirst: "n1"}
	up.Members = []model.Progress{{ID: "a", Step: model.StepFailed, Host: work}}
	got := undoChoices(up, map[string]model.Member{"a": {ID: "a", Name: "n1"}})
	want := []spec.Choice{spec.Offer("theseus run undo u", "reinstall the old versions on n1")}
	if !slices.Equal(got, want) {
		t.Errorf("the choices are %q, want %q", got, want)
	}
}

// After an urgent fix, `host undo` would take that fix back.
func TestStaleRemedy_AfterRunUndo(t *testing.T) {
	if got := StaleRemedy(model.HostRun{Patch: true}, true); got != "a reboot ends that" {
		t.Errorf("after a patch with first hosts: %s", got)
	}
	if got := StaleRemedy(model.HostRun{Patch: true, Undo: true, UndoOf: "u"}, false); got != "a reboot ends that" {
		t.Errorf("got %q", got)
	}
}

func TestWithheldVersions_OnlySuspects(t *testing.T) {
	work := &model.HostWork{Packages: []model.PackageChange{{Name: "kv", From: "1", To: "2"}}}
	up := &model.Upgrade{Members: []model.Progress{{Step: model.StepFailed, Host: work}},
		Withheld: []model.PackageVersion{{Package: "by-hand"}, {Package: "kv", Version: "2", Source: "kv"}}}
	if got := withheldVersions(up); !slices.Equal(got, []string{"kv=2"}) {
		t.Errorf("got %q", got)
	}
}
