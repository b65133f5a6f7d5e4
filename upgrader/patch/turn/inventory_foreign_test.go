package turn

import (
	"fmt"
	"testing"
	"time"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/evidence"
	"github.com/theseusd/theseus/upgrader/ledger"
)

func TestForeignWatch_OtherPackageManager(t *testing.T) {
	debs := model.HostStatus{Installed: map[string]string{"bash:amd64": "5.2-2", "tzdata:all": "2026a-1"}}
	rpms := model.HostStatus{Installed: map[string]string{"bash:x86_64": "4.4-1", "tzdata:noarch": "2025b-1"}}
	var f foreignWatch
	var h evidence.Host
	for _, s := range []model.HostStatus{debs, rpms, debs} {
		var changes []model.HostChange
		h, changes, _ = evidence.Observe(h, s, time.Now())
		f.note(changes, "", time.Now())
		if changes != nil || f.packages != nil {
			t.Errorf("the history gets %+v, and a restart would call for %q", changes, f.packages)
		}
	}
}

// The operator may have stopped the failed run before the repair.
func TestForeignWatch_Downgrade(t *testing.T) {
	var found model.HostChange
	for _, one := range []model.PackageChange{{Name: "back", From: "1-10.el9", To: "1-7.el9"},
		{Name: "on", From: "1-7.el9", To: "1-10.el9"}, {Name: "gone", From: "1-1", To: model.PackageRemoved}} {
		found.Packages = append(found.Packages, model.DatedUpdate{PackageChange: one})
	}
	f := foreignWatch{observed: time.Now()}
	f.note([]model.HostChange{found}, "almalinux 9 amd64", time.Now())
	if got := fmt.Sprint(f.packages); got != "[on gone]" {
		t.Errorf("a restart would call for %s", got)
	}
}

func TestExpectsRestarts_FailedTurn(t *testing.T) {
	rows := []model.Progress{
		{ID: "failed", Step: model.StepFailed, Host: &model.HostWork{}},
		{ID: "repaired", Step: model.StepFailed, Host: &model.HostWork{Repaired: true}},
		{ID: "done", Step: model.StepDone, Host: &model.HostWork{}},
	}
	patch := model.Archive{Hosts: &model.HostRun{Patch: true}}
	p := ledger.Picture{Runs: []*model.Upgrade{{ID: "r", Runs: 1, Phase: model.PhaseFailed, Archive: patch, Members: rows}}}
	for _, row := range rows {
		if got := expectsRestarts(p, row.ID); got != (row.ID == "failed") {
			t.Errorf("%s: got %v", row.ID, got)
		}
	}
}
