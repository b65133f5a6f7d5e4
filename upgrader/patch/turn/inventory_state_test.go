package turn

import (
	"testing"
	"time"

	"github.com/theseusd/theseus/host/system"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/evidence"
)

func TestState_CyclesOfAnUpdate(t *testing.T) {
	day := func(n int) time.Time { return time.Date(2026, 3, 1+n, 0, 0, 0, 0, time.UTC) }
	var state model.PatchState
	var recorded evidence.Host
	for n, step := range []struct {
		from, to, leftOut string
		firstSeen, since  int
	}{
		{"1", "2", "", 0, 0},
		{"1", "2", system.LeftOutWithheld, 0, 0},
		{"1", "3", "", 0, 2}, // the fix gets its two cycles
		{"1", "4", "", 0, 2},
		{"4", "5", "", 4, 4},
		{"4", "6", "", 4, 4},
		{"5", "6", "", 5, 6}, // the baked version has arrived
		{"5", "6", "", 5, 6},
		{"5", "7", "", 5, 6},
		{"6", "7", "", 8, 9},
	} {
		update := model.PackageChange{Name: "db", From: step.from, To: step.to, LeftOut: step.leftOut, Security: true}
		s := model.HostStatus{Packages: []model.PackageChange{update}}
		recorded, _, _ = evidence.Observe(recorded, s, day(n))
		state = stateOf(state, recorded, s, day(n))
		state = stateOf(state, recorded, model.HostStatus{Unknown: "dpkg is broken"}, day(n))
		u := state.Security[0]
		if !state.Unknown || u.FirstSeen != model.Stamp(day(step.firstSeen)) || u.Since != model.Stamp(day(step.since)) {
			t.Errorf("day %d: %+v", n, state)
		}
	}
}

func TestState_WithoutLists(t *testing.T) {
	s := model.HostStatus{Unknown: "apt has no package lists", RefreshError: "EXPKEYSIG"}
	if state := stateOf(model.PatchState{}, evidence.Host{}, s, time.Now()); state.SourceError != s.RefreshError {
		t.Errorf("%+v", state)
	}
}

func TestState_OldArchive(t *testing.T) {
	for _, old := range []bool{false, true} {
		s := model.HostStatus{Refreshed: model.Stamp(time.Now()), OldArchive: old}
		if state := stateOf(model.PatchState{}, evidence.Host{}, s, time.Now()); state.Unknown != old {
			t.Errorf("old archive %v: %+v", old, state)
		}
	}
}

func TestInstalledAmong_BySource(t *testing.T) {
	entries := []model.Withheld{{PackageVersion: model.PackageVersion{Package: "linux", Version: "6.1-1"}}}
	found := installedAmong(entries, map[string]string{"linux-image-amd64:amd64": "6.1-1"}, map[string]string{"linux-image-amd64": "linux"})
	if len(found) != 1 {
		t.Errorf("got %v", found)
	}
}
