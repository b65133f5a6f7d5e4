package installer

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/theseusd/theseus/host/apt"
	"github.com/theseusd/theseus/host/dnf"
	"github.com/theseusd/theseus/host/pkgmgr"
	"github.com/theseusd/theseus/internal/testrig/fakehost"
	"github.com/theseusd/theseus/model"
)

// withholding is a patch of lib, of app, which needs the new lib, and of db.
type withholding struct {
	version            string // of lib, which is withheld
	late               bool   // after the freeze
	way                way
	installed, leftOut string
}

func withholdings() map[string]withholding {
	const others, all = "app:1...db:2...lib:1", "app:2...db:2...lib:2"
	return map[string]withholding{
		"all versions":    {way: everything, installed: others, leftOut: "app lib"},
		"earlier version": {way: everything, version: "1.5", installed: all},
		"frozen":          {way: everything, late: true, installed: others, leftOut: "lib app"},
	}
}

func withheldBuilds(needsLib string) []build {
	return update("lib", inSecurity, update("db", inSecurity, build{"app", "1", "", ""}, build{"app", "2", inSecurity, needsLib})...)
}

func (h *realHost) withhold(c withholding) {
	if !c.late {
		h.Files(pkgmgr.WithheldFile + `=[{"package": "lib", "version": "` + c.version + `"}]`)
	}
	frozen, leftOut, err := h.freeze(c.way)
	h.Check(err)
	h.Check(Recheck(h.Context(), h.patch, h.config, frozen))
	if c.late {
		h.Check(h.patch.AddWithheld([]string{"lib"}))
		h.Check(Recheck(h.Context(), h.patch, h.config, frozen))
		leftOut = h.patch.Blocked(frozen)
	}
	fakehost.Equal(h.Host, strings.Join(leftOut, " "), c.leftOut)
	fakehost.Equal(h.Host, slices.Equal(h.patch.Withheld(), []string{"lib"}), c.leftOut != "")
	h.Says(h.install(frozen), "")
	h.Says(fmt.Sprint(h.installed()), c.installed)
}

func TestRealApt_Withheld(t *testing.T) {
	cases := withholdings()
	for name, w := range map[string]way{"one version": everything, "security": security, "offline": fromDebs} {
		c := cases["all versions"]
		c.way, c.version = w, "2"
		cases[name] = c
	}
	onRealHosts(t, apt.Manager{}, cases, func(h *realHost, c withholding) {
		h.debian(withheldBuilds("Depends: lib (>= 2)"))
		h.withhold(c)
	})
}

func TestRealDnf_Withheld(t *testing.T) {
	onRealHosts(t, dnf.Manager{}, withholdings(), func(h *realHost, c withholding) {
		h.redHat(withheldBuilds("Requires: lib >= 2"))
		h.withhold(c)
	})
}

// bar withholds a version of lib from other updaters. Theseus must still see its update, and be able to install it.
func (h *realHost) bar(version, upgrade string, setBars func([]pkgmgr.Bar) error) {
	list := []model.PackageVersion{{Package: "lib", Version: version}}
	h.Check(setBars(pkgmgr.BarsOf(list, h.patch.Manager.Builds(h.Context()))))
	h.sh(upgrade)
	if version == "1.5" {
		h.Says(fmt.Sprint(h.installed()), "app:2...db:2...lib:2")
		return
	}
	h.Says(fmt.Sprint(h.installed()), "app:1...db:2...lib:1")
	frozen, _, err := h.freeze(everything)
	h.Check(err)
	h.Says(h.install(frozen), "")
	h.Says(fmt.Sprint(h.installed()), "app:2...db:2...lib:2")
}

func TestRealApt_BarsOtherUpdaters(t *testing.T) {
	cases := map[string]string{"one version": "1:2", "all versions": "", "earlier version": "1.5"}
	onRealHosts(t, apt.Manager{}, cases, func(h *realHost, version string) {
		h.debian(withheldBuilds("Depends: lib (>= 2)"))
		h.bar(version, "apt-get update; apt-get --yes upgrade; apt-get --yes install lib", apt.SetBars)
		h.Check(apt.SetBars(nil))
		h.sh("test ! -e " + apt.BarFile)
	})
}
