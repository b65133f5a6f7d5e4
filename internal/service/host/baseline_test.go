package host

import (
	"fmt"
	"testing"

	"github.com/theseusd/theseus/internal/service/host/internal/fakehost"
	"github.com/theseusd/theseus/internal/service/host/tree"
	"github.com/theseusd/theseus/internal/service/manifest"
)

// fakePlan returns the plan to adopt the service of fakeAdoption again, with further paths.
func fakePlan(paths ...string) Plan {
	m := must(fakeApp.readCurrent()).Manifest
	m.Paths = append(m.Paths, paths...)
	return Plan{Manifest: m, RunAs: "root", service: fakeApp}
}

func TestIntactTree_AfterInterruptedAdoption(t *testing.T) {
	type testCase struct {
		unfinished    string
		adding, files []string
		want          bool
	}
	fakehost.Each(t, map[string]testCase{
		"stray file":                       {files: []string{oldTree + tool}},
		"file of the interrupted adoption": {unfinished: "adopt", files: []string{oldTree + tool}, want: true},
		"changed file":                     {unfinished: "adopt", files: []string{library + "/new"}},
		"added path without its link":      {"adopt", []string{library}, []string{library + "/new", library}, true},
		"added path that is in use":        {"adopt", []string{library}, []string{library + "/new"}, false},
		"lost index":                       {files: []string{"-" + fakeApp.index(oldImage)}},
	}, func(h *fakehost.Host, c testCase) {
		fakeAdoption(h)
		h.Files(c.files...)
		_, intact := adopter{Plan: fakePlan(), service: fakeApp, earlier: adoption{Format: format, Unfinished: c.unfinished, Adding: c.adding}}.intactTree()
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
		"its changes stay visible":  {file: newTree + library + "/new", changes: 1},
		"it gets the new path":      {paths: []string{tool}, file: newTree + library + "/new"},
		"it gets several paths":     {paths: []string{"/usr/bin/absent", "/usr/bin/second", tool}, file: "/usr/bin/second*"},
		"it gets the new neighbour": {},
	}, func(h *fakehost.Host, c testCase) {
		fakeAdoption(h)
		h.Files(c.file, tool+"*=tool", "/running-version=echo 1.0.5", fakeApp.file(keyListsFile)+"=[]")
		putJSON(h, fakeApp.file(stateFile), state{Kept: newImage})
		p := fakePlan(c.paths...)
		p.Manifest.Commands[manifest.Check] = "echo check >>/calls"
		done := must(p.Adopt(h.Context()))
		fakehost.Equal(h, done.Image+done.Version, oldImage+"1.0.5")
		h.Says(fmt.Sprint(done.Notes), "no keys were pinned")
		fakehost.Equal(h, len(must(tree.Changes(newTree, fakeApp.index(newImage)))), c.changes)
		fakehost.Equal(h, isLink(oldTree+tool), c.paths == nil)
		fakehost.Equal(h, h.Read(newTree+tool) == "tool", c.changes == 0)
		fakehost.Equal(h, h.Calls() == "check", c.paths != nil)
		fakehost.Equal(h, exists(fakeApp.file(keyListsFile)), true) // revocations stay in force
	})
}

func TestServices_DuringAdoption(t *testing.T) {
	fakehost.Run(t, func(h *fakehost.Host) {
		fakeAdoption(h)
		s := must(wholeHost.Services(h.Context()))[0]
		fakehost.Equal(h, s.Packaged, false)
		h.Check(fakeApp.setCurrent(newImage))
		fakehost.Equal(h, must(wholeHost.Services(h.Context()))[0].Packaged, true)
		first, again := adopter{}.newRecord(), adopter{earlier: adoption{Format: format}}.newRecord()
		putJSON(h, fakeApp.file(adoptionFile), first)
		fakehost.Equal(h, must(wholeHost.Services(h.Context())), nil)
		first.PID = fakehost.FirstPID // it has ended
		for _, record := range []adoption{first, again} {
			putJSON(h, fakeApp.file(adoptionFile), record)
			s = must(wholeHost.Services(h.Context()))[0]
			h.Says(fmt.Sprint(s.Version, s.Issues), "1.0.1...the adoption of app has not finished: run `theseus service adopt PACKAGE` on")
		}
	})
}

func TestPrune_KeepsTreesThatMayRun(t *testing.T) {
	type testCase struct {
		state state
		runs  string
		kept  bool
	}
	fakehost.Each(t, map[string]testCase{
		"unused":             {},
		"stale process":      {runs: newTree + program, kept: true},
		"interrupted switch": {state: state{Intent: &intent{From: oldImage, To: newImage}}, kept: true},
	}, func(h *fakehost.Host, c testCase) {
		fakeAdoption(h)
		h.Process(fakehost.Process{Exe: c.runs})
		h.Files(fakeApp.scratchTree())
		putJSON(h, fakeApp.file(stateFile), c.state)
		h.Check(wholeHost.Prune(h.Context(), "app", nil))
		fakehost.Equal(h, []bool{exists(newTree), exists(oldTree), exists(fakeApp.scratchTree())}, []bool{c.kept, true, false})
	})
}

func TestNewBaseline_ReusesOnlyUnchangedTree(t *testing.T) {
	fakehost.Run(t, func(h *fakehost.Host) {
		fakeAdoption(h)
		a, layout := adopter{Plan: fakePlan(), service: fakeApp}, tree.Layout{Paths: []string{program, library}}
		h.Files(program+"*", library)
		renew := func() string {
			before := must(fakeApp.readCurrent())
			a.record.Retained = []string{before.Image}
			h.Check(a.capture(layout, layout.Paths))
			next := must(a.newBaseline(layout, before, state{}))
			fakehost.Equal(h, next.Manifest.Version, "1.0.0")
			return next.Image
		}
		first := renew()
		fakehost.Equal(h, exists(oldTree+".json"), false)
		fakehost.Equal(h, renew(), first)
		h.Files("-" + fakeApp.index(first))
		fakehost.Equal(h, renew() == first, false)
	})
}

func TestRecordPackaged_NotFilesOfTheHost(t *testing.T) {
	fakehost.Run(t, func(h *fakehost.Host) {
		fakeAdoption(h)
		for i, image := range []string{oldImage, newImage} {
			h.Check(adopter{service: fakeApp}.recordPackaged(must(fakeApp.tree(image))))
			fakehost.Equal(h, must(fakeApp.packagedPaths(adoption{}))[program], i == 1)
		}
	})
}

func TestAdoptAgain_KeepsVersionOfPackage(t *testing.T) {
	fakehost.Run(t, func(h *fakehost.Host) {
		fakeAdoption(h)
		h.Check(fakeApp.setCurrent(newImage))
		fakehost.Equal(h, must(fakePlan().Adopt(h.Context())).Version, "1.0.1") // running-version prints 1.0.0
	})
}
