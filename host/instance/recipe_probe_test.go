package instance

import (
	"cmp"
	"errors"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/theseusd/theseus/host"
	"github.com/theseusd/theseus/host/hosttest"
	"github.com/theseusd/theseus/host/recipe"
	"github.com/theseusd/theseus/internal/testrig/fakehost"
	"github.com/theseusd/theseus/model/manifest"
)

func TestProbe_Recipe(t *testing.T) {
	type testCase struct {
		leader, version, output string
		want                    host.Probe
	}
	const call, leads = "theseus recipe etcd ", `{"Version": "1.0.0", "Leader": true}`
	const unreadable = `healthy printed "usage": install the program theseus of this release`
	fakehost.Each(t, map[string]testCase{
		"leader":              {leader: call + "leader", output: leads, want: host.Probe{Healthy: true, Version: "1.0.0", Leader: true}},
		"no leader command":   {output: leads, want: host.Probe{Healthy: true, Version: "1.0.0"}},
		"own leader command":  {leader: "true", want: host.Probe{Healthy: true, Version: "2.0.0", Leader: true}},
		"own version command": {version: "echo 3.0.0", want: host.Probe{Healthy: true, Version: "3.0.0"}},
		"unhealthy":           {output: `{"Unhealthy": "down"}`, want: host.Probe{Reason: "healthy failed: down", NoVersion: "healthy failed: down"}},
		"old CLI":             {output: "usage", want: host.Probe{Reason: unreadable, NoVersion: unreadable}},
	}, func(h *fakehost.Host, c testCase) {
		h.Prints("theseus", "2.0.0")
		h.Prints("theseus "+recipe.Probe, c.output)
		m := manifest.Service{ProbeTimeout: time.Hour, Commands: map[manifest.Command]string{
			manifest.Healthy: call + "healthy", manifest.RunningVersion: cmp.Or(c.version, call+"running-version"), manifest.Leader: c.leader}}
		fakehost.Equal(h, Runner{}.Probe(h.Context(), m), c.want)
	})
}

func TestRecipeSettings_FromUnit(t *testing.T) {
	fakehost.Run(t, func(h *fakehost.Host) {
		h.Answer("theseus", `echo first; echo "$`+recipe.LaunchKey+`"`)
		h.Unit(hosttest.AppUnit, hosttest.ExecStart("next"), fakehost.Props{"MainPID": uint32(h.Process(fakehost.Process{Args: "running"}))})
		m := manifest.Service{Unit: hosttest.AppUnit, ProbeTimeout: time.Hour, Commands: map[manifest.Command]string{manifest.Healthy: "theseus recipe etcd healthy"}}
		h.Says(strings.Join(Runner{}.recipeSettings(h.Context(), m), "|"), `first|..."running"..."next"`)
		for _, own := range []string{"theseus is it healthy", "theseus recipe etcd healthy; echo healthy"} {
			m.Commands[manifest.Healthy] = own
			fakehost.Equal(h, Runner{}.recipeSettings(h.Context(), m), nil)
		}
	})
}

func TestFindCLI_OnlyProtectedProgram(t *testing.T) {
	type testCase struct {
		mode       os.FileMode
		owner      int
		self, want string
	}
	const beside, onPath = "/opt/theseus", "/usr/bin/theseus"
	fakehost.Each(t, map[string]testCase{
		"beside":          {0o755, 0, "/opt/theseusd", beside},
		"writable":        {0o775, 0, "/opt/theseusd", onPath},
		"of another user": {0o755, 1, "/opt/theseusd", onPath},
		"this program":    {0o755, 1, beside, beside},
	}, func(h *fakehost.Host, c testCase) {
		h.Files("/proc/self/exe -> "+c.self, beside, onPath+"*")
		h.Check(errors.Join(os.Chmod(beside, c.mode), os.Chown(beside, c.owner, 0)))
		fakehost.Equal(h, hosttest.Must(FindCLI()), c.want)
		h.Files("-"+beside, onPath+" -> /home/theseus", "/home/theseus*")
		h.Check(os.Chmod("/home", 0o777))
		_, err := FindCLI()
		h.Fails(err, "can change /home")
	})
}
