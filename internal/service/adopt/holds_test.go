package adopt

import (
	"fmt"
	"strings"
	"testing"

	"github.com/theseusd/theseus/internal/host/disk"
	"github.com/theseusd/theseus/internal/service/manifest"
	"github.com/theseusd/theseus/internal/service/records"
	"github.com/theseusd/theseus/internal/testrig/fakehost"
	. "github.com/theseusd/theseus/internal/testrig/hosttest"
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
		FakeAdoption(h)
		FakeDpkg(h, c.want)
		PutJSON(h, records.Service{Name: "b"}.File(records.AdoptionFile), records.Adoption{Format: records.Format, Holds: c.others})
		EditJSON(h, FakeApp.File(records.AdoptionFile), func(a *records.Adoption) {
			fakehost.Equal(h, Must(planHolds(h.Context(), FakeApp, a)).hold, c.hold)
			fakehost.Equal(h, a.Holds, c.recorded)
		})
		FakeDpkg(h, "hold")
		h.Files("-" + FakeApp.File(records.CurrentLink)) // an undo needs no tree
		h.Says(strings.Join(Must(liftHolds(h.Context(), FakeApp, Must(FakeApp.ReadFinished()), "")), ""), c.note)
	})
}

func TestHolds_RecordDebianVersion(t *testing.T) {
	type testCase struct {
		before        records.Tree
		own, released manifest.Debs
		sum, want     string
	}
	const same, other = "d41d8cd98f00b204e9800998ecf8427e", "0" // the program is empty
	upgraded := records.Tree{Image: NewImage, Debs: AppDeb("2")}
	fakehost.Each(t, map[string]testCase{
		"first adoption":      {sum: other, want: "1"},
		"already known":       {own: AppDeb("4"), want: "4"},
		"upgraded":            {before: upgraded, sum: other, want: "2"},
		"reinstalled by dpkg": {before: upgraded, sum: same, want: "1"},
		"no checksums":        {before: upgraded, want: "1"},
		"released":            {released: AppDeb("3"), sum: other, want: "3"},
	}, func(h *fakehost.Host, c testCase) {
		FakeAdoption(h)
		FakeDpkg(h, "hold")
		if c.sum != "" {
			h.Prints("dpkg-query --control-path", "/sums")
			h.Files("/sums=" + c.sum + " app")
		}
		PutJSON(h, releasedDebs(FakeApp), c.released)
		EditJSON(h, OldTree+".json", func(t *records.Tree) { t.Debs = c.own })
		h.Check(holds{Service: FakeApp, before: c.before, owners: map[string][]string{"app": {Program}}}.apply(h.Context()))
		fakehost.Equal(h, Must(FakeApp.ReadCurrent()).Debs, AppDeb(c.want))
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
		"upgraded":      {NewImage, nil, AppDeb("2"), true},
		"no debs":       {image: NewImage},
		"as installed":  {OldImage, nil, AppDeb("1"), false},
		"stays on hold": {OldImage, []string{"app"}, AppDeb("2"), true},
	}, func(h *fakehost.Host, c testCase) {
		FakeAdoption(h)
		FakeDpkg(h, "hold")
		h.Check(FakeApp.SetCurrent(c.image))
		EditJSON(h, FakeApp.TreeDir(c.image)+".json", func(t *records.Tree) { t.Debs = c.debs })
		EditJSON(h, FakeApp.File(records.AdoptionFile), func(a *records.Adoption) { a.Holds = c.holds })
		notes := fmt.Sprint(Must(Release(h.Context(), "", "app")))
		fakehost.Equal(h, strings.Contains(notes, "stays on hold"), c.holds != nil)
		fakehost.Equal(h, disk.Exists(releasedDebs(FakeApp)), c.remembers)
	})
}

// Without its hold, apt would replace a program that did not come from a deb with an older one.
func TestHolds_ReleaseComparesProgram(t *testing.T) {
	fakehost.Each(t, map[string]string{"as installed": "", "upgraded": "new"}, func(h *fakehost.Host, content string) {
		FakeAdoption(h)
		FakeDpkg(h, "hold")
		h.Prints("dpkg-query --control-path", "/sums")
		h.Files("/sums=d41d8cd98f00b204e9800998ecf8427e app", NewTree+Program+"="+content) // dpkg's program is empty
		h.Check(FakeApp.SetCurrent(NewImage))
		PutJSON(h, FakeApp.File(records.OwnersFile), map[string][]string{"app": {Program}})
		EditJSON(h, FakeApp.File(records.AdoptionFile), func(a *records.Adoption) { a.Holds = []string{"app"} })
		notes := fmt.Sprint(Must(Release(h.Context(), "", "app")))
		fakehost.Equal(h, strings.Contains(notes, "stays on hold"), content != "")
	})
}
