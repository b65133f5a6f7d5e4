package instance

import (
	"fmt"
	"strings"
	"testing"

	"github.com/theseusd/theseus/host/hosttest"
	"github.com/theseusd/theseus/host/records"
	"github.com/theseusd/theseus/internal/os/unit"
	"github.com/theseusd/theseus/internal/testrig/fakehost"
)

func TestProbe_Unit(t *testing.T) {
	type testCase struct {
		app, web                                      fakehost.Props
		runs, reason, stale, unproven, companion, log string
	}
	fakehost.Each(t, map[string]testCase{
		"current":          {runs: hosttest.OldTree + hosttest.Program, log: hosttest.AppUnit},
		"stale":            {runs: hosttest.NewTree + hosttest.Program, stale: "not in the current tree", log: hosttest.AppUnit},
		"other program":    {unproven: "runs none of the adopted files", log: hosttest.AppUnit},
		"failed":           {app: fakehost.Failed, web: fakehost.Failed, reason: "app.service has failed", companion: hosttest.WebUnit, log: hosttest.AppUnit},
		"starting":         {app: fakehost.Queued, web: fakehost.Failed, reason: "is inactive", log: hosttest.AppUnit},
		"dependent exited": {runs: hosttest.OldTree + hosttest.Program, web: fakehost.Inactive, companion: hosttest.WebUnit, log: hosttest.WebUnit},
	}, func(h *fakehost.Host, c testCase) {
		hosttest.FakeAdoption(h)
		h.Unit(hosttest.AppUnit, c.app)
		h.Unit(hosttest.WebUnit, c.web)
		h.Process(fakehost.Process{Exe: c.runs, Unit: hosttest.AppUnit})
		hosttest.PutJSON(h, hosttest.FakeApp.File(records.StateFile), records.State{Boot: records.BootID(), Companions: []unit.Companion{{Name: hosttest.WebUnit}}})
		p := hosttest.Must(Probe(h.Context(), hosttest.WholeHost, "app"))
		h.Says(p.Reason, c.reason)
		h.Says(p.Stale, c.stale)
		h.Says(p.Unproven, c.unproven)
		h.Says(p.Companions.Name, c.companion)
		fakehost.Equal(h, hosttest.Must(Log(h.Context(), hosttest.WholeHost, "app")).Unit, "")
		h.Prints("journalctl", "last line")
		fakehost.Equal(h, hosttest.Must(Log(h.Context(), hosttest.WholeHost, "app")).String(), "the log of "+c.log+` ends with "last line"`)
	})
}

func TestLog_Keepalived(t *testing.T) {
	type testCase struct {
		haproxy, keepalived fakehost.Props
		log                 string
	}
	const keepalived = "keepalived.service"
	fakehost.Each(t, map[string]testCase{
		"crashed": {keepalived: fakehost.Failed, log: keepalived},
		"drained": {keepalived: fakehost.Inactive, log: hosttest.AppUnit},
		"both":    {haproxy: fakehost.Failed, keepalived: fakehost.Failed, log: hosttest.AppUnit},
	}, func(h *fakehost.Host, c testCase) {
		h.Files(hosttest.FakeApp.ManifestFile() + "=unit: " + hosttest.AppUnit + "\nuser: root\nhealthy: theseus recipe haproxy healthy")
		h.Unit(hosttest.AppUnit, c.haproxy)
		h.Unit(keepalived, c.keepalived)
		h.Prints("journalctl", "last line")
		fakehost.Equal(h, hosttest.Must(Log(h.Context(), hosttest.WholeHost, "app")).String(), "the log of "+c.log+` ends with "last line"`)
	})
}

func TestProof_Processes(t *testing.T) {
	type testCase struct {
		processes                     []fakehost.Process
		start, image, stale, unproven string
		first                         bool
	}
	const python, server = "/bin/python3", "/opt/server"
	fakehost.Each(t, map[string]testCase{
		"no process":                        {unproven: "has no process"},
		"stale worker":                      {processes: []fakehost.Process{{Exe: hosttest.NewTree + hosttest.Program}, {Exe: hosttest.OldTree + hosttest.Program}}, stale: "runs " + hosttest.OldTree},
		"stale library":                     {processes: []fakehost.Process{{}, {Exe: hosttest.NewTree + hosttest.Program, Maps: hosttest.OldTree + "/a.so"}, {Exe: hosttest.NewTree + hosttest.Program}}, stale: "has mapped " + hosttest.OldTree},
		"only works in the old tree":        {processes: []fakehost.Process{{Exe: hosttest.NewTree + hosttest.Program, Cwd: hosttest.OldTree}}},
		"original file":                     {processes: []fakehost.Process{{Exe: hosttest.Program + " (deleted)"}}, stale: "(deleted)"},
		"original file of the first tree":   {processes: []fakehost.Process{{Exe: records.Spare(hosttest.Program) + "-1"}}, first: true},
		"target of an adopted link":         {processes: []fakehost.Process{{Exe: server}}, start: hosttest.Program, first: true},
		"that target after an upgrade":      {processes: []fakehost.Process{{Exe: server}}, start: hosttest.Program, unproven: "runs none"},
		"adopted script":                    {processes: []fakehost.Process{{Exe: python}}, start: hosttest.Program},
		"script through a linked directory": {processes: []fakehost.Process{{Args: "/sbin/app"}}},
		"mapped file":                       {processes: []fakehost.Process{{Maps: hosttest.NewTree + hosttest.Library + "/a.so"}}},
		"data file":                         {processes: []fakehost.Process{{Writes: hosttest.NewTree + hosttest.Library + "/data"}}, unproven: "runs none"},
		"copy as a further argument":        {processes: []fakehost.Process{{Exe: python, Args: hosttest.Program + " /opt/main.py"}}},
		"copy of the script":                {processes: []fakehost.Process{{Exe: python, Cwd: hosttest.NewTree + hosttest.Library, Args: "/opt/main.py"}}, unproven: "was started with /opt/main.py"},
		"parent only as an argument":        {processes: []fakehost.Process{{Exe: python, Args: "/usr/lib"}}, unproven: "runs none"},
		"adopted image":                     {image: hosttest.Library + "/image.tar"},
		"other image":                       {image: "/image.tar", unproven: "has no process"},
	}, func(h *fakehost.Host, c testCase) {
		hosttest.FakeAdoption(h)
		h.Files("/sbin -> usr/bin", "/opt/main.py", hosttest.NewTree+hosttest.Library+"/data")
		now := unit.State{Program: c.start, Args: []string{"oci-archive:" + c.image}}
		for _, p := range c.processes {
			now.Processes = append(now.Processes, h.Process(p))
		}
		if !c.first {
			h.Check(hosttest.FakeApp.SetCurrent(hosttest.NewImage))
		}
		stale, unproven := Proof(hosttest.FakeApp, hosttest.Must(hosttest.FakeApp.ReadCurrent()), now)
		h.Says(stale, c.stale)
		h.Says(unproven, c.unproven)
	})
}

func TestOldestProcess_IgnoresCommandsAndWorkers(t *testing.T) {
	fakehost.Run(t, func(h *fakehost.Host) {
		hosttest.FakeAdoption(h)
		h.Process(fakehost.Process{Exe: hosttest.OldTree + hosttest.Program, Started: 9})
		want := h.Process(fakehost.Process{Exe: hosttest.Program, Started: 5})
		for _, p := range []fakehost.Process{{Exe: hosttest.Program, Started: 5}, {Exe: hosttest.Program, Started: 7}, {Exe: hosttest.Program, Env: "THESEUS_SERVICE=app"}, {Exe: hosttest.NewTree + hosttest.Program}, {}} {
			h.Process(p)
		}
		got, stale := oldestProcess(hosttest.FakeApp, hosttest.Must(hosttest.FakeApp.ReadCurrent()))
		fakehost.Equal(h, got+stale, fmt.Sprint(want, "@5"))
	})
}

func TestExcerptOf(t *testing.T) {
	for log, want := range map[string]string{
		"a":                                   `ends with "a"`,
		"a|b|c|d":                             `ends with "b c d"`,
		"KeyError: old|KeyError: 'x'|a|b|c|d": `has "KeyError: 'x'" and ends with "b c d"`,
	} {
		if got := excerptOf("a", strings.Split(log, "|")).String(); got != "the log of a "+want {
			t.Errorf("%s: got %s", log, got)
		}
	}
}
