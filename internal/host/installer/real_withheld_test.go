package installer

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/theseusd/theseus/internal/host/apt"
	"github.com/theseusd/theseus/internal/host/dnf"
	"github.com/theseusd/theseus/internal/host/pkgmgr"
	"github.com/theseusd/theseus/internal/testrig/fakehost"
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
