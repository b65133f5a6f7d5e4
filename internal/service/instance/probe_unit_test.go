package instance

import (
	"fmt"
	"strings"
	"testing"

	"github.com/theseusd/theseus/internal/os/unit"
	"github.com/theseusd/theseus/internal/service/records"
	"github.com/theseusd/theseus/internal/testrig/fakehost"
	. "github.com/theseusd/theseus/internal/testrig/hosttest"
)

func TestProbe_Unit(t *testing.T) {
	type testCase struct {
		app, web                                      fakehost.Props
		runs, reason, stale, unproven, companion, log string
	}
	fakehost.Each(t, map[string]testCase{
		"current":          {runs: OldTree + Program, log: AppUnit},
		"stale":            {runs: NewTree + Program, stale: "not in the current tree", log: AppUnit},
		"other program":    {unproven: "runs none of the adopted files", log: AppUnit},
		"failed":           {app: fakehost.Failed, web: fakehost.Failed, reason: "app.service has failed", companion: WebUnit, log: AppUnit},
		"starting":         {app: fakehost.Queued, web: fakehost.Failed, reason: "is inactive", log: AppUnit},
		"dependent exited": {runs: OldTree + Program, web: fakehost.Inactive, companion: WebUnit, log: WebUnit},
	}, func(h *fakehost.Host, c testCase) {
		FakeAdoption(h)
		h.Unit(AppUnit, c.app)
		h.Unit(WebUnit, c.web)
		h.Process(fakehost.Process{Exe: c.runs, Unit: AppUnit})
		PutJSON(h, FakeApp.File(records.StateFile), records.State{Boot: records.BootID(), Companions: []unit.Companion{{Name: WebUnit}}})
		p := Must(Probe(h.Context(), WholeHost, "app"))
		h.Says(p.Reason, c.reason)
		h.Says(p.Stale, c.stale)
		h.Says(p.Unproven, c.unproven)
		h.Says(p.Companions.Name, c.companion)
		fakehost.Equal(h, Must(Log(h.Context(), WholeHost, "app")).Unit, "")
		h.Prints("journalctl", "last line")
		fakehost.Equal(h, Must(Log(h.Context(), WholeHost, "app")).String(), "the log of "+c.log+` ends with "last line"`)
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
		"drained": {keepalived: fakehost.Inactive, log: AppUnit},
		"both":    {haproxy: fakehost.Failed, keepalived: fakehost.Failed, log: AppUnit},
	}, func(h *fakehost.Host, c testCase) {
		h.Files(FakeApp.ManifestFile() + "=unit: " + AppUnit + "\nuser: root\nhealthy: theseus recipe haproxy healthy")
		h.Unit(AppUnit, c.haproxy)
		h.Unit(keepalived, c.keepalived)
		h.Prints("journalctl", "last line")
		fakehost.Equal(h, Must(Log(h.Context(), WholeHost, "app")).String(), "the log of "+c.log+` ends with "last line"`)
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
		"stale worker":                      {processes: []fakehost.Process{{Exe: NewTree + Program}, {Exe: OldTree + Program}}, stale: "runs " + OldTree},
		"stale library":                     {processes: []fakehost.Process{{}, {Exe: NewTree + Program, Maps: OldTree + "/a.so"}, {Exe: NewTree + Program}}, stale: "has mapped " + OldTree},
		"only works in the old tree":        {processes: []fakehost.Process{{Exe: NewTree + Program, Cwd: OldTree}}},
		"original file":                     {processes: []fakehost.Process{{Exe: Program + " (deleted)"}}, stale: "(deleted)"},
		"original file of the first tree":   {processes: []fakehost.Process{{Exe: records.Spare(Program) + "-1"}}, first: true},
		"target of an adopted link":         {processes: []fakehost.Process{{Exe: server}}, start: Program, first: true},
		"that target after an upgrade":      {processes: []fakehost.Process{{Exe: server}}, start: Program, unproven: "runs none"},
		"adopted script":                    {processes: []fakehost.Process{{Exe: python}}, start: Program},
		"script through a linked directory": {processes: []fakehost.Process{{Args: "/sbin/app"}}},
		"mapped file":                       {processes: []fakehost.Process{{Maps: NewTree + Library + "/a.so"}}},
		"data file":                         {processes: []fakehost.Process{{Writes: NewTree + Library + "/data"}}, unproven: "runs none"},
		"copy as a further argument":        {processes: []fakehost.Process{{Exe: python, Args: Program + " /opt/main.py"}}},
		"copy of the script":                {processes: []fakehost.Process{{Exe: python, Cwd: NewTree + Library, Args: "/opt/main.py"}}, unproven: "was started with /opt/main.py"},
		"parent only as an argument":        {processes: []fakehost.Process{{Exe: python, Args: "/usr/lib"}}, unproven: "runs none"},
		"adopted image":                     {image: Library + "/image.tar"},
		"other image":                       {image: "/image.tar", unproven: "has no process"},
	}, func(h *fakehost.Host, c testCase) {
		FakeAdoption(h)
		h.Files("/sbin -> usr/bin", "/opt/main.py", NewTree+Library+"/data")
		now := unit.State{Program: c.start, Args: []string{"oci-archive:" + c.image}}
		for _, p := range c.processes {
			now.Processes = append(now.Processes, h.Process(p))
		}
		if !c.first {
			h.Check(FakeApp.SetCurrent(NewImage))
		}
		stale, unproven := Proof(FakeApp, Must(FakeApp.ReadCurrent()), now)
		h.Says(stale, c.stale)
		h.Says(unproven, c.unproven)
	})
}

func TestOldestProcess_IgnoresCommandsAndWorkers(t *testing.T) {
	fakehost.Run(t, func(h *fakehost.Host) {
		FakeAdoption(h)
		h.Process(fakehost.Process{Exe: OldTree + Program, Started: 9})
		want := h.Process(fakehost.Process{Exe: Program, Started: 5})
		for _, p := range []fakehost.Process{{Exe: Program, Started: 5}, {Exe: Program, Started: 7}, {Exe: Program, Env: "THESEUS_SERVICE=app"}, {Exe: NewTree + Program}, {}} {
			h.Process(p)
		}
		got, stale := oldestProcess(FakeApp, Must(FakeApp.ReadCurrent()))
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
