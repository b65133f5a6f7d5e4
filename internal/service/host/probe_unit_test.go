package host

import (
	"fmt"
	"testing"

	"github.com/theseusd/theseus/internal/service/host/internal/fakehost"
	"github.com/theseusd/theseus/internal/service/host/unit"
)

func TestProbe_Unit(t *testing.T) {
	type testCase struct {
		app, web                                      fakehost.Props
		runs, reason, stale, unproven, companion, log string
	}
	fakehost.Each(t, map[string]testCase{
		"current":          {runs: oldTree + program, log: appUnit},
		"stale":            {runs: newTree + program, stale: "not in the current tree", log: appUnit},
		"other program":    {unproven: "runs none of the adopted files", log: appUnit},
		"failed":           {app: fakehost.Failed, web: fakehost.Failed, reason: "app.service has failed", companion: webUnit, log: appUnit},
		"starting":         {app: fakehost.Queued, web: fakehost.Failed, reason: "is inactive", log: appUnit},
		"dependent exited": {runs: oldTree + program, web: fakehost.Inactive, companion: webUnit, log: webUnit},
	}, func(h *fakehost.Host, c testCase) {
		fakeAdoption(h)
		h.Unit(appUnit, c.app)
		h.Unit(webUnit, c.web)
		h.Process(fakehost.Process{Exe: c.runs, Unit: appUnit})
		putJSON(h, fakeApp.file(stateFile), state{Boot: bootID(), Companions: []unit.Companion{{Name: webUnit}}})
		p := must(wholeHost.Probe(h.Context(), "app"))
		h.Says(p.Reason, c.reason)
		h.Says(p.Stale, c.stale)
		h.Says(p.Unproven, c.unproven)
		h.Says(p.Companions.Name, c.companion)
		fakehost.Equal(h, must(wholeHost.Log(h.Context(), "app")), "")
		h.Prints("journalctl", "last line")
		fakehost.Equal(h, must(wholeHost.Log(h.Context(), "app")), "the log of "+c.log+` ends with "last line"`)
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
		"stale worker":                      {processes: []fakehost.Process{{Exe: newTree + program}, {Exe: oldTree + program}}, stale: "runs " + oldTree},
		"stale library":                     {processes: []fakehost.Process{{}, {Exe: newTree + program, Maps: oldTree + "/a.so"}, {Exe: newTree + program}}, stale: "has mapped " + oldTree},
		"only works in the old tree":        {processes: []fakehost.Process{{Exe: newTree + program, Cwd: oldTree}}},
		"original file":                     {processes: []fakehost.Process{{Exe: program + " (deleted)"}}, stale: "(deleted)"},
		"original file of the first tree":   {processes: []fakehost.Process{{Exe: spare(program) + "-1"}}, first: true},
		"target of an adopted link":         {processes: []fakehost.Process{{Exe: server}}, start: program, first: true},
		"that target after an upgrade":      {processes: []fakehost.Process{{Exe: server}}, start: program, unproven: "runs none"},
		"adopted script":                    {processes: []fakehost.Process{{Exe: python}}, start: program},
		"script through a linked directory": {processes: []fakehost.Process{{Args: "/sbin/app"}}},
		"mapped file":                       {processes: []fakehost.Process{{Maps: newTree + library + "/a.so"}}},
		"data file":                         {processes: []fakehost.Process{{Writes: newTree + library + "/data"}}, unproven: "runs none"},
		"copy as a further argument":        {processes: []fakehost.Process{{Exe: python, Args: program + " /opt/main.py"}}},
		"copy of the script":                {processes: []fakehost.Process{{Exe: python, Cwd: newTree + library, Args: "/opt/main.py"}}, unproven: "was started with /opt/main.py"},
		"parent only as an argument":        {processes: []fakehost.Process{{Exe: python, Args: "/usr/lib"}}, unproven: "runs none"},
		"adopted image":                     {image: library + "/image.tar"},
		"other image":                       {image: "/image.tar", unproven: "has no process"},
	}, func(h *fakehost.Host, c testCase) {
		fakeAdoption(h)
		h.Files("/sbin -> usr/bin", "/opt/main.py", newTree+library+"/data")
		now := unit.State{Program: c.start, Args: []string{"oci-archive:" + c.image}}
		for _, p := range c.processes {
			now.Processes = append(now.Processes, h.Process(p))
		}
		if !c.first {
			h.Check(fakeApp.setCurrent(newImage))
		}
		stale, unproven := fakeApp.proof(must(fakeApp.readCurrent()), now)
		h.Says(stale, c.stale)
		h.Says(unproven, c.unproven)
	})
}

func TestOldestProcess_IgnoresCommandsAndWorkers(t *testing.T) {
	fakehost.Run(t, func(h *fakehost.Host) {
		fakeAdoption(h)
		h.Process(fakehost.Process{Exe: oldTree + program, Started: 9})
		want := h.Process(fakehost.Process{Exe: program, Started: 5})
		for _, p := range []fakehost.Process{{Exe: program, Started: 5}, {Exe: program, Started: 7}, {Exe: program, Env: "THESEUS_SERVICE=app"}, {Exe: newTree + program}, {}} {
			h.Process(p)
		}
		got, stale := fakeApp.oldestProcess(must(fakeApp.readCurrent()))
		fakehost.Equal(h, got+stale, fmt.Sprint(want, "@5"))
	})
}
