package adopt

import (
	"cmp"
	"strings"
	"testing"
	"time"

	"github.com/theseusd/theseus/host/hosttest"
	"github.com/theseusd/theseus/internal/testrig/fakehost"
	"github.com/theseusd/theseus/model/manifest"
)

func TestCheckVersion_FilesChangedUnderProcess(t *testing.T) {
	type testCase struct {
		file, version, unfinished, err, note string
		started                              int
	}
	const early, late = 1, 1 << 36
	fakehost.Each(t, map[string]testCase{
		"replaced link":        {file: hosttest.Program, started: early, err: "put the link back"},
		"changed script":       {file: hosttest.Library + "/main.py=new", started: early, err: "undo the change"},
		"changed data":         {file: hosttest.Library + "/data", started: early},
		"restarted":            {file: hosttest.Program, started: late},
		"other version":        {file: hosttest.Program, version: "1.0.1", started: early},
		"interrupted adoption": {file: hosttest.Program, unfinished: "adopt", started: early},
		"no process":           {file: hosttest.Program, note: "no running process"},
	}, func(h *fakehost.Host, c testCase) {
		hosttest.FakeAdoption(h)
		h.Files(c.file)
		if c.started != 0 {
			h.Process(fakehost.Process{Unit: hosttest.AppUnit, Started: c.started})
		}
		v := hosttest.Must(hosttest.FakeApp.View())
		v.Unfinished = c.unfinished
		notes, err := adopter{Plan: Plan{Manifest: v.Current.Manifest}, Service: hosttest.FakeApp, earlier: v.Adoption, version: cmp.Or(c.version, "1.0.0")}.checkVersion(h.Context(), v.Current)
		h.Fails(err, c.err)
		h.Says(strings.Join(notes, "\n"), c.note)
	})
}

func TestDescribeUnit_User(t *testing.T) {
	fakehost.Run(t, func(h *fakehost.Host) {
		h.Unit(hosttest.AppUnit, fakehost.Props{"User": "nobody"})
		_, user, err := describeUnit(h.Context(), hosttest.AppUnit)
		h.Check(err)
		fakehost.Equal(h, user, "nobody")
	})
}

func TestProbeAgain_UnhealthyAfterLinks(t *testing.T) {
	fakehost.Run(t, func(h *fakehost.Host) {
		next := manifest.Service{ProbeTimeout: time.Hour, FailureThreshold: 1}
		next.Commands = map[manifest.Command]string{manifest.Healthy: "test -e /asked || ! : >/asked"}
		_, err := adopter{Plan: Plan{Manifest: next}, healthy: true}.probeAgain(h.Context())
		h.Fails(err, "healthy failed")
	})
}
