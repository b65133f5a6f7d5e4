package pkgmgr_test

import (
	"testing"

	"github.com/theseusd/theseus/host/apt"
	"github.com/theseusd/theseus/host/dnf"
	"github.com/theseusd/theseus/host/pkgmgr"
	"github.com/theseusd/theseus/internal/testrig/fakehost"
	"github.com/theseusd/theseus/model"
)

func TestOvertaken_ByOperator(t *testing.T) {
	for _, m := range []pkgmgr.Manager{apt.Manager{}, dnf.Manager{}} {
		for installed, want := range map[string]bool{"": true, "1": false, "2": false, "3": true} {
			fakehost.DeepEqual(t, pkgmgr.Overtaken(m, installed, model.PackageChange{Name: "lib", From: "1", To: "2"}), want)
			fakehost.DeepEqual(t, pkgmgr.Overtaken(m, installed, model.PackageChange{To: "2"}), installed == "3")
		}
	}
}
