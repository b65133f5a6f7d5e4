package adopt

import (
	"fmt"
	"slices"
	"testing"

	"github.com/theseusd/theseus/internal/host/disk"
	"github.com/theseusd/theseus/internal/service/deploy"
	"github.com/theseusd/theseus/internal/service/manifest"
	"github.com/theseusd/theseus/internal/service/records"
	"github.com/theseusd/theseus/internal/service/tree"
	"github.com/theseusd/theseus/internal/testrig/fakehost"
	. "github.com/theseusd/theseus/internal/testrig/hosttest"
)

// fakePlan returns the plan to adopt the service of fakeAdoption again, with further paths.
func fakePlan(paths ...string) Plan {
	m := Must(FakeApp.ReadCurrent()).Manifest
	m.Paths = append(m.Paths, paths...)
	return Plan{Manifest: m, RunAs: "root", service: FakeApp}
}

func TestIntactTree_AfterInterruptedAdoption(t *testing.T) {
	type testCase struct {
		unfinished    string
		adding, files []string
		want          bool
	}
	fakehost.Each(t, map[string]testCase{
		"stray file":                       {files: []string{OldTree + Tool}},
		"file of the interrupted adoption": {unfinished: "adopt", files: []string{OldTree + Tool}, want: true},
		"changed file":                     {unfinished: "adopt", files: []string{Library + "/new"}},
		"added path without its link":      {"adopt", []string{Library}, []string{Library + "/new", Library}, true},
		"added path that is in use":        {"adopt", []string{Library}, []string{Library + "/new"}, false},
		"lost index":                       {files: []string{"-" + FakeApp.Index(OldImage)}},
	}, func(h *fakehost.Host, c testCase) {
		FakeAdoption(h)
		h.Files(c.files...)
		_, intact := adopter{Plan: fakePlan(), Service: FakeApp, earlier: records.Adoption{Format: records.Format, Unfinished: c.unfinished, Adding: c.adding}}.intactTree()
		fakehost.Equal(h, intact, c.want)
	})
}

func TestAdoptAgain_AmendsKeptTree(t *testing.T) {
	type testCase struct {
		paths   []string
		file    string
		changes int
	}
	fakehost.Each(t, map[string]testCase{
		"its changes stay visible":  {file: NewTree + Library + "/new", changes: 1},
		"it gets the new path":      {paths: []string{Tool}, file: NewTree + Library + "/new"},
		"it gets several paths":     {paths: []string{"/usr/bin/absent", "/usr/bin/second", Tool}, file: "/usr/bin/second*"},
		"it gets the new neighbour": {},
	}, func(h *fakehost.Host, c testCase) {
		FakeAdoption(h)
		h.Files(c.file, Tool+"*=tool", "/running-version=echo 1.0.5", FakeApp.File(records.KeyListsFile)+"=[]")
		PutJSON(h, FakeApp.File(records.StateFile), records.State{Kept: NewImage})
		p := fakePlan(c.paths...)
		p.Manifest.Commands[manifest.Check] = "echo check >>/calls"
		done := Must(p.Adopt(h.Context()))
		fakehost.Equal(h, done.Image+done.Version, OldImage+"1.0.5")
		h.Says(fmt.Sprint(done.Notes), "no keys were pinned")
		fakehost.Equal(h, len(Must(tree.Changes(NewTree, FakeApp.Index(NewImage)))), c.changes)
		fakehost.Equal(h, disk.IsLink(OldTree+Tool), c.paths == nil)
		fakehost.Equal(h, h.Read(NewTree+Tool) == "tool", c.changes == 0)
		fakehost.Equal(h, h.Calls() == "check", c.paths != nil)
		fakehost.Equal(h, disk.Exists(FakeApp.File(records.KeyListsFile)), true) // revocations stay in force
	})
}

func TestServices_DuringAdoption(t *testing.T) {
	fakehost.Run(t, func(h *fakehost.Host) {
		FakeAdoption(h)
		s := Must(WholeHost.Services(h.Context()))[0]
		fakehost.Equal(h, s.Packaged, false)
		h.Check(FakeApp.SetCurrent(NewImage))
		fakehost.Equal(h, Must(WholeHost.Services(h.Context()))[0].Packaged, true)
		first, again := adopter{}.newRecord(), adopter{earlier: records.Adoption{Format: records.Format}}.newRecord()
		PutJSON(h, FakeApp.File(records.AdoptionFile), first)
		fakehost.Equal(h, Must(WholeHost.Services(h.Context())), nil)
		first.PID = fakehost.FirstPID // it has ended
		for _, record := range []records.Adoption{first, again} {
			PutJSON(h, FakeApp.File(records.AdoptionFile), record)
			s = Must(WholeHost.Services(h.Context()))[0]
			h.Says(fmt.Sprint(s.Version, s.Issues), "1.0.1...the adoption of app has not finished: run `theseus service adopt PACKAGE` on")
		}
	})
}

func TestPrune_KeepsTreesThatMayRun(t *testing.T) {
	type testCase struct {
		state records.State
		runs  string
		kept  bool
	}
	fakehost.Each(t, map[string]testCase{
		"unused":             {},
		"stale process":      {runs: NewTree + Program, kept: true},
		"interrupted switch": {state: records.State{Intent: &records.Intent{From: OldImage, To: NewImage}}, kept: true},
	}, func(h *fakehost.Host, c testCase) {
		FakeAdoption(h)
		h.Process(fakehost.Process{Exe: c.runs})
		h.Files(deploy.ScratchTree(FakeApp))
		PutJSON(h, FakeApp.File(records.StateFile), c.state)
		h.Check(deploy.Prune(h.Context(), WholeHost, "app", nil))
		fakehost.Equal(h, []bool{disk.Exists(NewTree), disk.Exists(OldTree), disk.Exists(deploy.ScratchTree(FakeApp))}, []bool{c.kept, true, false})
	})
}

func TestNewBaseline_ReusesOnlyUnchangedTree(t *testing.T) {
	fakehost.Run(t, func(h *fakehost.Host) {
		FakeAdoption(h)
		a, layout := adopter{Plan: fakePlan(), Service: FakeApp}, tree.Layout{Paths: []string{Program, Library}}
		h.Files(Program+"*", Library)
		renew := func() string {
			before := Must(FakeApp.ReadCurrent())
			a.record.Retained = []string{before.Image}
			h.Check(a.capture(layout, layout.Paths))
			next := Must(a.newBaseline(layout, before, records.State{}))
			fakehost.Equal(h, next.Manifest.Version, "1.0.0")
			return next.Image
		}
		first := renew()
		fakehost.Equal(h, disk.Exists(OldTree+".json"), false)
		fakehost.Equal(h, renew(), first)
		h.Files("-" + FakeApp.Index(first))
		fakehost.Equal(h, renew() == first, false)
	})
}

func TestRecordPackaged_NotFilesOfTheHost(t *testing.T) {
	fakehost.Run(t, func(h *fakehost.Host) {
		FakeAdoption(h)
		for i, image := range []string{OldImage, NewImage} {
			h.Check(adopter{Service: FakeApp}.recordPackaged(Must(FakeApp.Tree(image))))
			fakehost.Equal(h, slices.Contains(Must(disk.ReadJSON[[]string](FakeApp.File(deploy.PackagedFile))), Program), i == 1)
		}
	})
}

func TestAdoptAgain_KeepsVersionOfPackage(t *testing.T) {
	fakehost.Run(t, func(h *fakehost.Host) {
		FakeAdoption(h)
		h.Check(FakeApp.SetCurrent(NewImage))
		fakehost.Equal(h, Must(fakePlan().Adopt(h.Context())).Version, "1.0.1") // running-version prints 1.0.0
	})
}
