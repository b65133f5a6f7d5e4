package adopt

import (
	"fmt"
	"slices"
	"testing"

	"github.com/theseusd/theseus/host/deploy"
	"github.com/theseusd/theseus/host/disk"
	"github.com/theseusd/theseus/host/hosttest"
	"github.com/theseusd/theseus/host/records"
	"github.com/theseusd/theseus/host/tree"
	"github.com/theseusd/theseus/internal/testrig/fakehost"
	"github.com/theseusd/theseus/model/manifest"
)

// fakePlan returns the plan to adopt the service of fakeAdoption again, with further paths.
func fakePlan(paths ...string) Plan {
	m := hosttest.Must(hosttest.FakeApp.ReadCurrent()).Manifest
	m.Paths = append(m.Paths, paths...)
	return Plan{Manifest: m, RunAs: "root", service: hosttest.FakeApp}
}

func TestIntactTree_AfterInterruptedAdoption(t *testing.T) {
	type testCase struct {
		unfinished    string
		adding, files []string
		want          bool
	}
	fakehost.Each(t, map[string]testCase{
		"stray file":                       {files: []string{hosttest.OldTree + hosttest.Tool}},
		"file of the interrupted adoption": {unfinished: "adopt", files: []string{hosttest.OldTree + hosttest.Tool}, want: true},
		"changed file":                     {unfinished: "adopt", files: []string{hosttest.Library + "/new"}},
		"added path without its link":      {"adopt", []string{hosttest.Library}, []string{hosttest.Library + "/new", hosttest.Library}, true},
		"added path that is in use":        {"adopt", []string{hosttest.Library}, []string{hosttest.Library + "/new"}, false},
		"lost index":                       {files: []string{"-" + hosttest.FakeApp.Index(hosttest.OldImage)}},
	}, func(h *fakehost.Host, c testCase) {
		hosttest.FakeAdoption(h)
		h.Files(c.files...)
		_, intact := adopter{Plan: fakePlan(), Service: hosttest.FakeApp, earlier: records.Adoption{Format: records.Format, Unfinished: c.unfinished, Adding: c.adding}}.intactTree()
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
		"its changes stay visible":  {file: hosttest.NewTree + hosttest.Library + "/new", changes: 1},
		"it gets the new path":      {paths: []string{hosttest.Tool}, file: hosttest.NewTree + hosttest.Library + "/new"},
		"it gets several paths":     {paths: []string{"/usr/bin/absent", "/usr/bin/second", hosttest.Tool}, file: "/usr/bin/second*"},
		"it gets the new neighbour": {},
	}, func(h *fakehost.Host, c testCase) {
		hosttest.FakeAdoption(h)
		h.Files(c.file, hosttest.Tool+"*=tool", "/running-version=echo 1.0.5", hosttest.FakeApp.File(records.KeyListsFile)+"=[]")
		hosttest.PutJSON(h, hosttest.FakeApp.File(records.StateFile), records.State{Kept: hosttest.NewImage})
		p := fakePlan(c.paths...)
		p.Manifest.Commands[manifest.Check] = "echo check >>/calls"
		done := hosttest.Must(p.Adopt(h.Context()))
		fakehost.Equal(h, done.Image+done.Version, hosttest.OldImage+"1.0.5")
		h.Says(fmt.Sprint(done.Notes), "no keys were pinned")
		fakehost.Equal(h, len(hosttest.Must(tree.Changes(hosttest.NewTree, hosttest.FakeApp.Index(hosttest.NewImage)))), c.changes)
		fakehost.Equal(h, disk.IsLink(hosttest.OldTree+hosttest.Tool), c.paths == nil)
		fakehost.Equal(h, h.Read(hosttest.NewTree+hosttest.Tool) == "tool", c.changes == 0)
		fakehost.Equal(h, h.Calls() == "check", c.paths != nil)
		fakehost.Equal(h, disk.Exists(hosttest.FakeApp.File(records.KeyListsFile)), true) // revocations stay in force
	})
}

func TestServices_DuringAdoption(t *testing.T) {
	fakehost.Run(t, func(h *fakehost.Host) {
		hosttest.FakeAdoption(h)
		s := hosttest.Must(hosttest.WholeHost.Services(h.Context()))[0]
		fakehost.Equal(h, s.Packaged, false)
		h.Check(hosttest.FakeApp.SetCurrent(hosttest.NewImage))
		fakehost.Equal(h, hosttest.Must(hosttest.WholeHost.Services(h.Context()))[0].Packaged, true)
		first, again := adopter{}.newRecord(), adopter{earlier: records.Adoption{Format: records.Format}}.newRecord()
		hosttest.PutJSON(h, hosttest.FakeApp.File(records.AdoptionFile), first)
		fakehost.Equal(h, hosttest.Must(hosttest.WholeHost.Services(h.Context())), nil)
		first.PID = fakehost.FirstPID // it has ended
		for _, record := range []records.Adoption{first, again} {
			hosttest.PutJSON(h, hosttest.FakeApp.File(records.AdoptionFile), record)
			s = hosttest.Must(hosttest.WholeHost.Services(h.Context()))[0]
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
		"stale process":      {runs: hosttest.NewTree + hosttest.Program, kept: true},
		"interrupted switch": {state: records.State{Intent: &records.Intent{From: hosttest.OldImage, To: hosttest.NewImage}}, kept: true},
	}, func(h *fakehost.Host, c testCase) {
		hosttest.FakeAdoption(h)
		h.Process(fakehost.Process{Exe: c.runs})
		h.Files(deploy.ScratchTree(hosttest.FakeApp))
		hosttest.PutJSON(h, hosttest.FakeApp.File(records.StateFile), c.state)
		h.Check(deploy.Prune(h.Context(), hosttest.WholeHost, "app", nil))
		fakehost.Equal(h, []bool{disk.Exists(hosttest.NewTree), disk.Exists(hosttest.OldTree), disk.Exists(deploy.ScratchTree(hosttest.FakeApp))}, []bool{c.kept, true, false})
	})
}

func TestNewBaseline_ReusesOnlyUnchangedTree(t *testing.T) {
	fakehost.Run(t, func(h *fakehost.Host) {
		hosttest.FakeAdoption(h)
		a, layout := adopter{Plan: fakePlan(), Service: hosttest.FakeApp}, tree.Layout{Paths: []string{hosttest.Program, hosttest.Library}}
		h.Files(hosttest.Program+"*", hosttest.Library)
		renew := func() string {
			before := hosttest.Must(hosttest.FakeApp.ReadCurrent())
			a.record.Retained = []string{before.Image}
			h.Check(a.capture(layout, layout.Paths))
			next := hosttest.Must(a.newBaseline(layout, before, records.State{}))
			fakehost.Equal(h, next.Manifest.Version, "1.0.0")
			return next.Image
		}
		first := renew()
		fakehost.Equal(h, disk.Exists(hosttest.OldTree+".json"), false)
		fakehost.Equal(h, renew(), first)
		h.Files("-" + hosttest.FakeApp.Index(first))
		fakehost.Equal(h, renew() == first, false)
	})
}

func TestRecordPackaged_NotFilesOfTheHost(t *testing.T) {
	fakehost.Run(t, func(h *fakehost.Host) {
		hosttest.FakeAdoption(h)
		for i, image := range []string{hosttest.OldImage, hosttest.NewImage} {
			h.Check(adopter{Service: hosttest.FakeApp}.recordPackaged(hosttest.Must(hosttest.FakeApp.Tree(image))))
			fakehost.Equal(h, slices.Contains(hosttest.Must(disk.ReadJSON[[]string](hosttest.FakeApp.File(deploy.PackagedFile))), hosttest.Program), i == 1)
		}
	})
}

func TestAdoptAgain_KeepsVersionOfPackage(t *testing.T) {
	fakehost.Run(t, func(h *fakehost.Host) {
		hosttest.FakeAdoption(h)
		h.Check(hosttest.FakeApp.SetCurrent(hosttest.NewImage))
		fakehost.Equal(h, hosttest.Must(fakePlan().Adopt(h.Context())).Version, "1.0.1") // running-version prints 1.0.0
	})
}
