package installer

import (
	"fmt"
	"maps"
	"slices"
	"testing"

	"github.com/theseusd/theseus/host"
	"github.com/theseusd/theseus/host/apt"
	"github.com/theseusd/theseus/host/dnf"
	"github.com/theseusd/theseus/host/pkgmgr"
	"github.com/theseusd/theseus/host/system"
	"github.com/theseusd/theseus/host/undo"
	"github.com/theseusd/theseus/internal/testrig/fakehost"
)

// patchAs installs some debs in a run such as "a-2", which belongs to the patch "a". It returns the failure.
func (h *realHost) patchAs(run, debs string, baking ...string) string {
	h.sh(debTools + debs + "\noffer")
	defer h.sh("rm /var/debs/*.deb")
	changes, _, err := h.freeze(everything)
	h.Check(err)
	h.Check(undo.Keep(h.Context(), h.patch, h.config, undo.Kept{Run: run}, changes, nil))
	h.Check(undo.NoteLineage(h.patch, run, host.Lineage{Patch: run[:1], Baking: baking}))
	return h.install(changes)
}

func (h *realHost) round(run string, r host.Round) string {
	return h.undoChosen(undo.Choice{Turn: run, Round: r})
}

func (h *realHost) undoPatch(id string) string { return h.undoChosen(undo.Choice{Patch: id}) }

func withThreePackages(t *testing.T, cases map[string]func(*realHost)) {
	onRealHosts(t, apt.Manager{}, cases, func(h *realHost, test func(*realHost)) {
		h.setUpUndo(undoStory{old: "deb app 1; deb lib 1; deb zoo 1"})
		test(h)
	})
}

func TestRealUndo_Rounds(t *testing.T) {
	const next = `deb app 2 'field "Depends: lib (>= 2), new"'; deb lib 2; deb zoo 2; deb new 1`
	app, lib := []string{"app"}, []string{"lib"}
	withThreePackages(t, map[string]func(*realHost){
		"suspects": func(h *realHost) {
			h.Says(h.patchAs("a", next), "")
			h.Says(h.round("a", host.Round{Only: []string{"*", "dpkg"}}), "[] [] []")
			h.Says(h.round("a", host.Round{Only: lib}), "[app=1 lib=1] [] []")
			h.Says(h.round("a", host.Round{}), "[new=(removed) zoo=1] [] []")
			h.Says(h.round("a", host.Round{Forward: app}), "[app=2 lib=2 new=1] [] []")
			h.Says(h.sh("apt-mark showauto"), "new")
			h.Says(h.round("a", host.Round{Only: app}), "[app=1 new=(removed)] [] []")
		},
		"spared": func(h *realHost) {
			h.Says(h.patchAs("a", next), "")
			h.Says(h.round("a", host.Round{Spare: app}), "[zoo=1] [] []")
		},
		"extension": func(h *realHost) {
			h.Says(h.patchAs("a", "deb zoo 2; deb lib 2 'put var/opt/postgresql/15/lib/x-2.so x'"), "")
			h.Says(h.undo(), "[zoo=1] [lib]")
			h.Says(h.round("a", host.Round{Only: lib}), "[lib=1] []")
		},
		"full disk": func(h *realHost) {
			h.Says(h.patchAs("a", "deb app 2"), "")
			h.sh("mount -o remount,size=80m /var; ! cat /dev/zero >/var/flood")
			undo.FreeForPlan()
			h.Says(h.round("a", host.Round{}), "[app=1] [] []")
		},
	})
}

func TestRealInstall_FailedPackages(t *testing.T) {
	cases := map[string]func(*realHost){}
	for name, flaw := range map[string]string{
		"preinst": "hook preinst false", "postinst": "hook postinst false", "conflict": "put var/opt/zoo/version x",
	} {
		cases[name] = func(h *realHost) {
			h.Says(h.patchAs("a", `deb app 2 'field "Depends: lib (>= 2)"'; deb lib 2 '`+flaw+"'"), "apt-get failed")
			failed := FailedPackages(h.patch, []string{"app", "lib"})
			fakehost.Equal(h.Host, failed, []string{"lib"})
			h.Says(h.round("a", host.Round{Only: failed}), "[app=1...] [] []")
		}
	}
	withThreePackages(t, cases)
}

func TestRealUndo_TwoPatches(t *testing.T) {
	withThreePackages(t, map[string]func(*realHost){
		"two urgent patches": func(h *realHost) {
			h.Says(h.patchAs("a", "deb app 2; deb lib 2")+h.patchAs("b", "deb lib 3", "a")+h.patchAs("c", "deb zoo 2", "a"), "")
			h.Says(h.undoPatch("b"), "[] [lib]")
			h.Says(h.undoPatch("d"), "[] [] []")
			h.Says(h.undoPatch("a"), "[app=1] [lib]")
			h.Says(h.undo(), "[zoo=1] [] []")
		},
		"one patch in three runs": func(h *realHost) {
			h.Says(h.patchAs("a", "deb app 2; deb lib 2; deb zoo 2"), "")
			h.Says(h.round("a", host.Round{Only: []string{"app"}}), "[app=1] []")
			h.Says(h.patchAs("a-2", "deb app 2; deb lib 3"), "")
			h.Says(h.round("a-2", host.Round{}), "[app=1 lib=2] []")
			h.Says(h.patchAs("a-3", "deb app 3; deb zoo 3"), "")
			h.Says(h.undoPatch("a"), "[app=1 lib=1 zoo=1] [] []")
		},
		"installed again by a later patch": func(h *realHost) {
			h.Says(h.patchAs("a", "deb app 2; deb lib 2"), "")
			h.Says(h.round("a", host.Round{Only: []string{"app"}}), "[app=1] []")
			h.Says(h.patchAs("b", "deb app 2"), "")
			h.Says(h.undoPatch("a"), "[lib=1] [] []")
		},
		"kept by release 1.4": func(h *realHost) {
			h.patchKeeping(undoStory{next: "deb app 2"})
			h.sh("rm -r " + undo.KeptDir + "/reserve")
			h.Says(h.patchAs("s", "deb zoo 2"), "")
			h.Says(h.undoPatch("a"), "records begin after that patch")
			h.Says(h.undoPatch("run"), "[app=1] [] []")
		},
	})
}

// patchOnly selects from the updates of withheldBuilds.
func (h *realHost) patchOnly(withheld string) {
	h.only = []string{"app", "d*", "absent"}
	h.Files(pkgmgr.WithheldFile + `=[{"package": "` + withheld + `"}]`)
	changes, leftOut, err := h.freeze(everything)
	h.Check(err)
	h.Says(fmt.Sprint(system.NamesOf(changes), leftOut), map[string]string{"none": "[app lib] []", "lib": "[] [app]"}[withheld])
	h.installExactly(changes)
	files, err := h.patch.Manager.FilesByPackage(h.Context(), h.only)
	h.Check(err)
	fakehost.Equal(h.Host, slices.Collect(maps.Keys(files)), []string{"app"})
}

var onlyCases = map[string]string{"with its need": "none", "need withheld": "lib"}

func TestRealApt_Only(t *testing.T) {
	onRealHosts(t, apt.Manager{}, onlyCases, func(h *realHost, withheld string) {
		h.debian(append(withheldBuilds("Depends: lib (>= 2)\nRecommends: extra"), build{"extra", "1", inSecurity, ""}))
		h.patchOnly(withheld)
	})
}

func TestRealDnf_Only(t *testing.T) {
	onRealHosts(t, dnf.Manager{}, onlyCases, func(h *realHost, withheld string) {
		h.redHat(withheldBuilds("Requires: lib >= 2"))
		h.patchOnly(withheld)
	})
}
