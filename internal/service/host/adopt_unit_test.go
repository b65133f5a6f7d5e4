package host

import (
	"cmp"
	"slices"
	"strings"
	"testing"

	"github.com/theseusd/theseus/internal/service/host/internal/fakehost"
	"github.com/theseusd/theseus/internal/service/manifest"
)

// unitPackage installs app on a fake host, and returns a package for its unit.
func unitPackage(h *fakehost.Host) (fixture, string) {
	f, commands := fixture{T: h.T, Host: wholeHost, key: newKey(h.T)}, fakeCommands(h)
	f.writeFiles("", "1.0.0")
	return f, f.build("1.0.0", "unit", appUnit, "start", "", "stop", "", "probe-timeout", "5m", "failure-threshold", "1",
		"healthy", commands[manifest.Healthy], "running-version", commands[manifest.RunningVersion], "backup", "exit")
}

func TestAdopt_Unit(t *testing.T) {
	type testCase struct {
		props           fakehost.Props
		process         fakehost.Process
		file, err, note string
	}
	runs := fakehost.Process{Args: program}
	fakehost.Each(t, map[string]testCase{
		"runs the files":            {process: runs},
		"unhealthy":                 {process: runs, file: "/healthy=false", note: "not healthy before"},
		"runs other files":          {err: "runs none of the adopted files"},
		"inactive":                  {props: fakehost.Inactive, err: "app.service is inactive"},
		"unknown user":              {props: fakehost.Props{"User": "stranger"}, err: "not in /etc/passwd"},
		"works in the directory":    {props: fakehost.Props{"WorkingDirectory": library}, err: "WorkingDirectory= of app.service"},
		"writes beside the program": {process: fakehost.Process{Writes: "/usr/bin/log"}, err: "may write in /usr/bin"},
		"version changes":           {process: runs, file: "/running-version=test -L " + program + " && echo 2.0.0 || echo 1.0.0", err: `running-version printed "2.0.0"`},
	}, func(h *fakehost.Host, c testCase) {
		f, pkg := unitPackage(h)
		c.process.Unit = appUnit
		h.Unit(appUnit, c.props)
		h.Process(c.process)
		h.Files(c.file)
		done, err := f.adopt(pkg, f.key.Public())
		h.Fails(err, c.err)
		h.Says(strings.Join(done.Notes, "\n"), c.note)
		fakehost.Equal(h, []bool{isLink(program), exists(fakeApp.dir()), exists(fakeApp.backups()), h.Calls() == "Start "+HelperUnit}, slices.Repeat([]bool{c.err == ""}, 4))
		if text := textOf(err); strings.Contains(text, "undo") || strings.Contains(text, "service release") {
			h.Errorf("the error asks for a cleanup: %v", err)
		}
	})
}

func TestAdoptAgain_StoppedUnit(t *testing.T) {
	fakehost.Run(t, func(h *fakehost.Host) {
		f, pkg := unitPackage(h)
		h.Process(fakehost.Process{Args: program, Unit: appUnit})
		_, err := f.adopt(pkg)
		h.Fails(err, "add --trusted-key")
		first := must(f.adopt(pkg, f.key.Public()))
		h.Unit(appUnit, fakehost.Inactive)
		h.Files("/running-version=false")
		again := must(f.adopt(pkg))
		fakehost.Equal(h, again.Image+again.Version, first.Image+"1.0.0")
		h.Files(library + "/new.so")
		_, err = f.adopt(pkg)
		h.Fails(err, "running-version failed")
		// An interrupted adoption knows the version, but has not proven the unit.
		editJSON(h, fakeApp.file(adoptionFile), func(a *adoption) { a.Unfinished = "adopt" })
		_, err = f.adopt(pkg)
		h.Fails(err, "app.service is inactive")
	})
}

func TestCheckVersion_FilesChangedUnderProcess(t *testing.T) {
	type testCase struct {
		file, version, unfinished, err, note string
		started                              int
	}
	const early, late = 1, 1 << 36
	fakehost.Each(t, map[string]testCase{
		"replaced link":        {file: program, started: early, err: "put the link back"},
		"changed script":       {file: library + "/main.py=new", started: early, err: "undo the change"},
		"changed data":         {file: library + "/data", started: early},
		"restarted":            {file: program, started: late},
		"other version":        {file: program, version: "1.0.1", started: early},
		"interrupted adoption": {file: program, unfinished: "adopt", started: early},
		"no process":           {file: program, note: "no running process"},
	}, func(h *fakehost.Host, c testCase) {
		fakeAdoption(h)
		h.Files(c.file)
		if c.started != 0 {
			h.Process(fakehost.Process{Unit: appUnit, Started: c.started})
		}
		v := must(fakeApp.view())
		v.Unfinished = c.unfinished
		notes, err := adopter{Plan: Plan{Manifest: v.current.Manifest}, service: fakeApp, earlier: v.adoption, version: cmp.Or(c.version, "1.0.0")}.checkVersion(h.Context(), v.current)
		h.Fails(err, c.err)
		h.Says(strings.Join(notes, "\n"), c.note)
	})
}
