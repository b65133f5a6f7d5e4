package patch

import (
	"strings"
	"testing"

	"github.com/theseusd/theseus/host"
	"github.com/theseusd/theseus/host/apt"
	"github.com/theseusd/theseus/host/disk"
	"github.com/theseusd/theseus/host/hosttest"
	"github.com/theseusd/theseus/host/system"
	"github.com/theseusd/theseus/internal/testrig/fakehost"
	"github.com/theseusd/theseus/model"
)

func TestWithhold_BarsOtherUpdaters(t *testing.T) {
	fakehost.Run(t, func(h *fakehost.Host) {
		h.Files(system.ConfigFile, apt.DpkgStatus+"=Package: libssl3\nStatus: install ok installed\nSource: openssl\nVersion: 3\n")
		l := OpenLocal(host.Config{})
		list := []model.PackageVersion{{Package: "openssl", Version: "3.0.2-1"}}
		h.Check(l.Withhold(h.Context(), "", list))
		h.Says(h.Read(apt.BarFile), `libssl3:any openssl:any...version /^([0-9]+:)?3\.0\.2-1(\+b[0-9]+)?$/...-1`)

		h.Check(l.Withhold(h.Context(), "", nil))
		fakehost.Equal(h, disk.Exists(apt.BarFile), false)

		h.Check(l.Withhold(h.Context(), "", list))
		_, err := HandBack(h.Context(), "")
		h.Check(err)
		fakehost.Equal(h, disk.Exists(apt.BarFile), false)
	})
}

// A patch does not need the bars, so their failure is a warning of the host and no refusal.
func TestWithhold_StatusShowsFailedBars(t *testing.T) {
	fakehost.Run(t, func(h *fakehost.Host) {
		hosttest.EnabledDebian(h)
		h.Files(apt.DpkgStatus+"=Package: libssl3\nStatus: install ok installed\nVersion: 3\n", apt.BarFile+"/in-the-way")
		h.Check(wholeHost.Withhold(h.Context(), "", []model.PackageVersion{{Package: "libssl3", Version: "4"}}))
		warnings := hosttest.Must(wholeHost.Status(h.Context())).Warnings
		h.Says(strings.Join(warnings, "\n"), "could not keep other updaters from the withheld versions")
	})
}
