package host_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/theseusd/theseus/host"
	"github.com/theseusd/theseus/host/adopt"
	"github.com/theseusd/theseus/host/disk"
	"github.com/theseusd/theseus/host/hosttest"
	"github.com/theseusd/theseus/host/records"
	"github.com/theseusd/theseus/host/rootcall"
	"github.com/theseusd/theseus/internal/testrig/fakehost"
	"github.com/theseusd/theseus/model/manifest"
)

// unitPackage installs app on a fake host, and returns a package for its unit.
func unitPackage(h *fakehost.Host) (fixture, string) {
	f, commands := fixture{T: h.T, Host: rootcall.Open(hosttest.WholeHost.Config), key: hosttest.NewKey(h.T)}, hosttest.FakeCommands(h)
	f.writeFiles("", "1.0.0")
	return f, f.build("1.0.0", "unit", hosttest.AppUnit, "start", "", "stop", "", "probe-timeout", "5m", "failure-threshold", "1",
		"healthy", commands[manifest.Healthy], "running-version", commands[manifest.RunningVersion], "backup", "exit")
}

func TestAdopt_Unit(t *testing.T) {
	type testCase struct {
		props           fakehost.Props
		process         fakehost.Process
		file, err, note string
	}
	runs := fakehost.Process{Args: hosttest.Program}
	works := fakehost.Process{Args: hosttest.Program, Cwd: hosttest.Library, Started: 1 << 36}
	fakehost.Each(t, map[string]testCase{
		"runs the files":            {process: runs},
		"unhealthy":                 {process: runs, file: "/healthy=false", note: "not healthy before"},
		"runs other files":          {err: "runs none of the adopted files"},
		"inactive":                  {props: fakehost.Inactive, err: "app.service is inactive"},
		"unknown user":              {props: fakehost.Props{"User": "stranger"}, err: "not in /etc/passwd"},
		"works in the directory":    {props: fakehost.Props{"WorkingDirectory": hosttest.Library}, process: works},
		"writes beside the program": {process: fakehost.Process{Writes: "/usr/bin/log"}, err: "may write in /usr/bin"},
		"version changes":           {process: runs, file: "/running-version=test -L " + hosttest.Program + " && echo 2.0.0 || echo 1.0.0", err: `running-version printed "2.0.0"`},
	}, func(h *fakehost.Host, c testCase) {
		f, pkg := unitPackage(h)
		c.process.Unit = hosttest.AppUnit
		h.Unit(hosttest.AppUnit, c.props)
		h.Process(c.process)
		h.Files(c.file)
		done, err := f.adopt(pkg, f.key.Public())
		h.Fails(err, c.err)
		h.Says(strings.Join(done.Notes, "\n"), c.note)
		fakehost.Equal(h, []bool{disk.IsLink(hosttest.Program), disk.Exists(hosttest.FakeApp.Dir()), disk.Exists(hosttest.FakeApp.Backups()), h.Calls() == "Start "+host.HelperUnit}, slices.Repeat([]bool{c.err == ""}, 4))
		if text := host.ErrorText(err); strings.Contains(text, "undo") || strings.Contains(text, "service release") {
			h.Errorf("the error asks for a cleanup: %v", err)
		}
	})
}

func TestAdoptAgain_StoppedUnit(t *testing.T) {
	fakehost.Run(t, func(h *fakehost.Host) {
		f, pkg := unitPackage(h)
		h.Process(fakehost.Process{Args: hosttest.Program, Unit: hosttest.AppUnit})
		_, err := f.adopt(pkg)
		h.Fails(err, "add --trusted-key")
		first := hosttest.Must(f.adopt(pkg, f.key.Public()))
		h.Unit(hosttest.AppUnit, fakehost.Inactive)
		h.Files("/running-version=false")
		again := hosttest.Must(f.adopt(pkg))
		fakehost.Equal(h, again.Image+again.Version, first.Image+"1.0.0")
		h.Files(hosttest.Library + "/new.so")
		_, err = f.adopt(pkg)
		h.Fails(err, "running-version failed")
		// An interrupted adoption knows the version, but has not proven the unit.
		hosttest.EditJSON(h, hosttest.FakeApp.File(records.AdoptionFile), func(a *records.Adoption) { a.Unfinished = "adopt" })
		_, err = f.adopt(pkg)
		h.Fails(err, "app.service is inactive")
	})
}

func TestPlan_KeysAndUser(t *testing.T) {
	fakehost.Run(t, func(h *fakehost.Host) {
		f, _ := unitPackage(h)
		pkg := f.build("1.0.0", "user", "nobody")
		content := strings.NewReader(h.Read(pkg))
		key, other := []string{f.key.Public()}, []string{hosttest.NewKey(h.T).Public()}
		for _, c := range []struct {
			earlier records.Adoption
			options adopt.Options
			own     bool
		}{
			{records.Adoption{}, adopt.Options{DefaultKeys: key}, false},
			{records.Adoption{}, adopt.Options{Keys: key, DefaultKeys: key}, true},
			{records.Adoption{Keys: other}, adopt.Options{Keys: key, DefaultKeys: key}, false},
			{records.Adoption{Keys: other}, adopt.Options{Keys: key, DefaultKeys: other}, true},
			{records.Adoption{Keys: key, OwnKeys: true}, adopt.Options{DefaultKeys: other}, true},
		} {
			c.earlier.Format = records.Format
			hosttest.PutJSON(h, hosttest.FakeApp.File(records.AdoptionFile), c.earlier)
			plans, _, err := adopt.PlanAdoption(h.Context(), content, content.Size(), c.options)
			h.Check(err)
			p := plans[0]
			fakehost.Equal(h, p.Keys, key)
			fakehost.Equal(h, p.OwnKeys, c.own)
			fakehost.Equal(h, p.RunAs, "nobody")
			fakehost.Equal(h, p.Signer != "", true)
		}
		h.Files("-"+hosttest.FakeApp.Dir(), hosttest.Library+"/app.log")
		_, _, err := adopt.PlanAdoption(h.Context(), content, content.Size(), adopt.Options{Keys: key})
		h.Fails(err, "suggests data or logs")
	})
}
