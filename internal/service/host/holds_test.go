package host

import (
	"fmt"
	"strings"
	"testing"

	"github.com/theseusd/theseus/internal/service/deb"
	"github.com/theseusd/theseus/internal/service/host/internal/fakehost"
	"github.com/theseusd/theseus/internal/service/manifest"
)

// fakeDpkg gives dpkg version 1 of the package app, which owns program. want is "install" or "hold".
func fakeDpkg(h *fakehost.Host, want string) {
	h.Files("/var/lib/dpkg/status")
	h.Prints("dpkg")
	h.Prints("dpkg-query")
	h.Prints("dpkg-query --search", "app: "+program)
	h.Prints("dpkg-query --show", want+" installed", "Package: app", "Version: 1", "Architecture: all", "")
}

func appDeb(version string) manifest.Debs {
	return manifest.Debs{Own: []deb.Package{{Name: "app", Version: version, Arch: "all"}}}
}

func TestHolds_OwnSharedOrOperators(t *testing.T) {
	type testCase struct {
		want                   string
		others, hold, recorded []string
		note                   string
	}
	app := []string{"app"}
	fakehost.Each(t, map[string]testCase{
		"own":        {"install", nil, app, app, "apt upgrades app again"},
		"shared":     {"hold", app, nil, app, "another adopted service"},
		"operator's": {want: "hold"},
	}, func(h *fakehost.Host, c testCase) {
		fakeAdoption(h)
		fakeDpkg(h, c.want)
		putJSON(h, service{name: "b"}.file(adoptionFile), adoption{Format: format, Holds: c.others})
		editJSON(h, fakeApp.file(adoptionFile), func(a *adoption) {
			fakehost.Equal(h, must(fakeApp.planHolds(h.Context(), a)).hold, c.hold)
			fakehost.Equal(h, a.Holds, c.recorded)
		})
		fakeDpkg(h, "hold")
		h.Files("-" + fakeApp.file(currentLink)) // an undo needs no tree
		h.Says(strings.Join(must(fakeApp.liftHolds(h.Context(), must(fakeApp.adopted()), "")), ""), c.note)
	})
}

func TestHolds_RecordDebianVersion(t *testing.T) {
	type testCase struct {
		before        treeRecord
		own, released manifest.Debs
		sum, want     string
	}
	const same, other = "d41d8cd98f00b204e9800998ecf8427e", "0" // the program is empty
	upgraded := treeRecord{Image: newImage, Debs: appDeb("2")}
	fakehost.Each(t, map[string]testCase{
		"first adoption":      {sum: other, want: "1"},
		"already known":       {own: appDeb("4"), want: "4"},
		"upgraded":            {before: upgraded, sum: other, want: "2"},
		"reinstalled by dpkg": {before: upgraded, sum: same, want: "1"},
		"no checksums":        {before: upgraded, want: "1"},
		"released":            {released: appDeb("3"), sum: other, want: "3"},
	}, func(h *fakehost.Host, c testCase) {
		fakeAdoption(h)
		fakeDpkg(h, "hold")
		if c.sum != "" {
			h.Prints("dpkg-query --control-path", "/sums")
			h.Files("/sums=" + c.sum + " app")
		}
		putJSON(h, fakeApp.releasedDebs(), c.released)
		editJSON(h, oldTree+".json", func(t *treeRecord) { t.Debs = c.own })
		h.Check(holds{service: fakeApp, before: c.before, owners: map[string][]string{"app": {program}}}.apply(h.Context()))
		fakehost.Equal(h, must(fakeApp.readCurrent()).Debs, appDeb(c.want))
	})
}

func TestHolds_ReleaseRemembersVersion(t *testing.T) {
	type testCase struct {
		image     string
		holds     []string
		debs      manifest.Debs
		remembers bool
	}
	fakehost.Each(t, map[string]testCase{
		"upgraded":      {newImage, nil, appDeb("2"), true},
		"no debs":       {image: newImage},
		"as installed":  {oldImage, nil, appDeb("1"), false},
		"stays on hold": {oldImage, []string{"app"}, appDeb("2"), true},
	}, func(h *fakehost.Host, c testCase) {
		fakeAdoption(h)
		fakeDpkg(h, "hold")
		h.Check(fakeApp.setCurrent(c.image))
		editJSON(h, fakeApp.treeDir(c.image)+".json", func(t *treeRecord) { t.Debs = c.debs })
		editJSON(h, fakeApp.file(adoptionFile), func(a *adoption) { a.Holds = c.holds })
		notes := fmt.Sprint(must(Release(h.Context(), "", "app")))
		fakehost.Equal(h, strings.Contains(notes, "stays on hold"), c.holds != nil)
		fakehost.Equal(h, exists(fakeApp.releasedDebs()), c.remembers)
	})
}

// Without its hold, apt would replace a program that did not come from a deb with an older one.
func TestHolds_ReleaseComparesProgram(t *testing.T) {
	fakehost.Each(t, map[string]string{"as installed": "", "upgraded": "new"}, func(h *fakehost.Host, content string) {
		fakeAdoption(h)
		fakeDpkg(h, "hold")
		h.Prints("dpkg-query --control-path", "/sums")
		h.Files("/sums=d41d8cd98f00b204e9800998ecf8427e app", newTree+program+"="+content) // dpkg's program is empty
		h.Check(fakeApp.setCurrent(newImage))
		putJSON(h, fakeApp.file(ownersFile), map[string][]string{"app": {program}})
		editJSON(h, fakeApp.file(adoptionFile), func(a *adoption) { a.Holds = []string{"app"} })
		notes := fmt.Sprint(must(Release(h.Context(), "", "app")))
		fakehost.Equal(h, strings.Contains(notes, "stays on hold"), content != "")
	})
}

func TestHolds_LowerVersionRefused(t *testing.T) {
	fakehost.Run(t, func(h *fakehost.Host) {
		fakeAdoption(h)
		fakeDpkg(h, "hold")
		editJSON(h, fakeApp.file(adoptionFile), func(a *adoption) { a.Holds = []string{"app"} })
		m := manifest.Manifest{Services: []manifest.Service{{Name: "app", Debs: appDeb("0")}}}
		h.Fails(wholeHost.checkOffer(h.Context(), m, []string{"app"}), "lower than 1")
		editJSON(h, newTree+".json", func(t *treeRecord) { t.Debs = appDeb("2") })
		next := manifest.Debs{Own: []deb.Package{must(deb.ParseControl([]byte("Package: plugin\nVersion: 1\nArchitecture: all\nDepends: app (>= 2)\n")))}}
		h.Fails(fakeApp.checkDebs(h.Context(), next), "depends on app")
		h.Check(fakeApp.setCurrent(newImage))
		h.Check(fakeApp.checkDebs(h.Context(), next))
	})
}
