package adopt

import (
	"fmt"
	"strings"
	"testing"

	"github.com/theseusd/theseus/host/disk"
	"github.com/theseusd/theseus/host/hosttest"
	"github.com/theseusd/theseus/host/records"
	"github.com/theseusd/theseus/internal/testrig/fakehost"
	"github.com/theseusd/theseus/model/manifest"
)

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
		hosttest.FakeAdoption(h)
		hosttest.FakeDpkg(h, c.want)
		hosttest.PutJSON(h, records.Service{Name: "b"}.File(records.AdoptionFile), records.Adoption{Format: records.Format, Holds: c.others})
		hosttest.EditJSON(h, hosttest.FakeApp.File(records.AdoptionFile), func(a *records.Adoption) {
			fakehost.Equal(h, hosttest.Must(planHolds(h.Context(), hosttest.FakeApp, a)).hold, c.hold)
			fakehost.Equal(h, a.Holds, c.recorded)
		})
		hosttest.FakeDpkg(h, "hold")
		h.Files("-" + hosttest.FakeApp.File(records.CurrentLink)) // an undo needs no tree
		h.Says(strings.Join(hosttest.Must(liftHolds(h.Context(), hosttest.FakeApp, hosttest.Must(hosttest.FakeApp.ReadFinished()), "")), ""), c.note)
	})
}

func TestHolds_RecordDebianVersion(t *testing.T) {
	type testCase struct {
		before        records.Tree
		own, released manifest.Debs
		sum, want     string
	}
	const same, other = "d41d8cd98f00b204e9800998ecf8427e", "0" // the program is empty
	upgraded := records.Tree{Image: hosttest.NewImage, Debs: hosttest.AppDeb("2")}
	fakehost.Each(t, map[string]testCase{
		"first adoption":      {sum: other, want: "1"},
		"already known":       {own: hosttest.AppDeb("4"), want: "4"},
		"upgraded":            {before: upgraded, sum: other, want: "2"},
		"reinstalled by dpkg": {before: upgraded, sum: same, want: "1"},
		"no checksums":        {before: upgraded, want: "1"},
		"released":            {released: hosttest.AppDeb("3"), sum: other, want: "3"},
	}, func(h *fakehost.Host, c testCase) {
		hosttest.FakeAdoption(h)
		hosttest.FakeDpkg(h, "hold")
		if c.sum != "" {
			h.Prints("dpkg-query --control-path", "/sums")
			h.Files("/sums=" + c.sum + " app")
		}
		hosttest.PutJSON(h, releasedDebs(hosttest.FakeApp), c.released)
		hosttest.EditJSON(h, hosttest.OldTree+".json", func(t *records.Tree) { t.Debs = c.own })
		h.Check(holds{Service: hosttest.FakeApp, before: c.before, owners: map[string][]string{"app": {hosttest.Program}}}.apply(h.Context()))
		fakehost.Equal(h, hosttest.Must(hosttest.FakeApp.ReadCurrent()).Debs, hosttest.AppDeb(c.want))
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
		"upgraded":      {hosttest.NewImage, nil, hosttest.AppDeb("2"), true},
		"no debs":       {image: hosttest.NewImage},
		"as installed":  {hosttest.OldImage, nil, hosttest.AppDeb("1"), false},
		"stays on hold": {hosttest.OldImage, []string{"app"}, hosttest.AppDeb("2"), true},
	}, func(h *fakehost.Host, c testCase) {
		hosttest.FakeAdoption(h)
		hosttest.FakeDpkg(h, "hold")
		h.Check(hosttest.FakeApp.SetCurrent(c.image))
		hosttest.EditJSON(h, hosttest.FakeApp.TreeDir(c.image)+".json", func(t *records.Tree) { t.Debs = c.debs })
		hosttest.EditJSON(h, hosttest.FakeApp.File(records.AdoptionFile), func(a *records.Adoption) { a.Holds = c.holds })
		notes := fmt.Sprint(hosttest.Must(Release(h.Context(), "", "app")))
		fakehost.Equal(h, strings.Contains(notes, "stays on hold"), c.holds != nil)
		fakehost.Equal(h, disk.Exists(releasedDebs(hosttest.FakeApp)), c.remembers)
	})
}

// Without its hold, apt would replace a program that did not come from a deb with an older one.
func TestHolds_ReleaseComparesProgram(t *testing.T) {
	fakehost.Each(t, map[string]string{"as installed": "", "upgraded": "new"}, func(h *fakehost.Host, content string) {
		hosttest.FakeAdoption(h)
		hosttest.FakeDpkg(h, "hold")
		h.Prints("dpkg-query --control-path", "/sums")
		h.Files("/sums=d41d8cd98f00b204e9800998ecf8427e app", hosttest.NewTree+hosttest.Program+"="+content) // dpkg's program is empty
		h.Check(hosttest.FakeApp.SetCurrent(hosttest.NewImage))
		hosttest.PutJSON(h, hosttest.FakeApp.File(records.OwnersFile), map[string][]string{"app": {hosttest.Program}})
		hosttest.EditJSON(h, hosttest.FakeApp.File(records.AdoptionFile), func(a *records.Adoption) { a.Holds = []string{"app"} })
		notes := fmt.Sprint(hosttest.Must(Release(h.Context(), "", "app")))
		fakehost.Equal(h, strings.Contains(notes, "stays on hold"), content != "")
	})
}
