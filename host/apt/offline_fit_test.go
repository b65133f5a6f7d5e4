package apt

import (
	"testing"

	"github.com/theseusd/theseus/host/pkgmgr"
	"github.com/theseusd/theseus/internal/os/deb"
)

func TestPlatform_OtherDistribution(t *testing.T) {
	releases := map[string]string{"debian": "12", "ubuntu": "24.04"}
	for _, c := range []struct {
		id, name, installed, offered string
		fits                         bool
	}{
		{"ubuntu", "curl", "8.5.0-2ubuntu10", "8.14.1-2+deb13u2", false},
		{"ubuntu", "dpkg", "1.22.6ubuntu6", "1.22.21", false},
		{"ubuntu", "base-files", "13ubuntu10.2", "13.3ubuntu6", false},
		{"ubuntu", "base-files", "13ubuntu10", "13ubuntu10.2", true},
		{"ubuntu", "nginx", "1.24.0-2ubuntu7", "1.26.2-1~noble", true},
		{"ubuntu", "synced", "1.0-1", "1.0-1+deb12u1build0.24.04.1", true},
		{"ubuntu", "vendors", "1.0+deb12u1", "1.1+deb12u1", true},
		{"debian", "curl", "7.88.1-10+deb12u5", "8.5.0-2ubuntu10", false},
		{"debian", "base-files", "12.4", "13.8", false},
		{"debian", "base-files", "12.4", "12.4+deb12u5", true},
		{"debian", "vendors", "1.0-0ubuntu1", "1.1-0ubuntu1", true},
	} {
		host := platform{pkgmgr.Versions{c.name: c.installed}, c.id, releases[c.id]}
		if err := host.check([]deb.Package{{Name: c.name, Version: c.offered, Arch: "all"}}); c.fits != (err == nil) {
			t.Errorf("%+v: %v", c, err)
		}
	}
}
