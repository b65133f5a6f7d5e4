package patch

import (
	"testing"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/evidence"
	"github.com/theseusd/theseus/model/patch"
)

func TestMovesOn(t *testing.T) {
	entry := func(version string, state model.UpdateState, lacks string, installed ...string) model.PendingUpdate {
		return model.PendingUpdate{JudgedUpdate: model.JudgedUpdate{Source: "db", Version: version, State: state},
			Hosts: []string{lacks}, Installed: installed}
	}
	unproven := entry("2", model.UpdateUnproven, "other")
	for name, c := range map[string]struct {
		other model.PendingUpdate
		want  bool
	}{
		"gets it":           {entry("2", model.UpdateReady, "first"), true},
		"holds it":          {entry("2", model.UpdateHeld, "first"), false},
		"has not booted it": {entry("2", model.UpdateUnproven, "other", "first"), false},
		"gets an older one": {entry("1", model.UpdateReady, "first"), false},
		"gets a later one":  {entry("3", model.UpdateReady, "first"), true},
		"has a later one":   {entry("3", model.UpdateBaking, "other", "first"), true},
		"holds a later one": {entry("3", model.UpdateHeld, "first"), false},
	} {
		if got := movesOn("first", unproven, c.other); got != c.want {
			t.Errorf("%s: got %t", name, got)
		}
	}
}

func TestUnprovenUpdates_CountFromTheInstallation(t *testing.T) {
	s := newScene(t)
	s.offered("n2", model.UpdateUnproven, "n1")
	s.updates[0].Packages = []string{"a"}
	installed := model.Stamp(s.now)
	s.first = map[string]patch.Proof{"n1": {Packages: map[string]patch.Package{"a": {Version: "2", Changed: installed}}}}
	if got := unprovenUpdates(s.facts); len(got) != 1 || got[0].Since != installed {
		t.Errorf("got %v, want one wait since %s", got, installed)
	}
}

func TestGoneUpdates(t *testing.T) {
	s := newScene(t)
	s.offered("n2", model.UpdateUnproven, "n1")
	s.updates[0].Packages = []string{"a"}
	for name, c := range map[string]struct {
		record evidence.Host
		gone   int
	}{
		"listed":         {evidence.Host{Heard: s.since, Pending: []model.DatedUpdate{{PackageChange: updatesOf("a")[0]}}}, 0},
		"not listed":     {evidence.Host{Heard: s.since}, 1},
		"never observed": {evidence.Host{}, 0},
	} {
		gone, err := goneUpdates(func(string) (evidence.Host, error) { return c.record, nil }, s.updates)
		if err != nil || len(gone) != c.gone {
			t.Errorf("%s: got %v and %v", name, gone, err)
		}
	}
}
