package condition

import (
	"fmt"
	"testing"
	"time"

	"github.com/theseusd/theseus/internal/os/unit"
	"github.com/theseusd/theseus/internal/testrig/fakehost"
)

// holdOf joins the holds of all losses.
func holdOf(now, before Condition) (all Hold) {
	for _, loss := range now.Losses(before) {
		all += loss.Hold
	}
	return all
}

const isRunning = `"State": {"Status": "running", "Health": {"Status": "healthy"}}`

func inspected(policy, fields string) string {
	return fmt.Sprintf(`[{"Id": "1", "Name": "/shop", "HostConfig": {"RestartPolicy": {"Name": %q}}, %s}]`, policy, fields)
}

func TestHold_Containers(t *testing.T) {
	type testCase struct {
		policy, after string // "" if it is no longer listed
		file          string
		want          Hold
	}
	const killed, reboot = `"State": {"Status": "exited", "ExitCode": 137}`, "/proc/sys/kernel/random/boot_id=another"
	fakehost.Each(t, map[string]testCase{
		"well":                {"always", isRunning, reboot, NoHold},
		"cannot start":        {"always", `"State": {"Status": "exited", "ExitCode": 128, "Error": "runc failed"}`, "", Holds},
		"restarting":          {"always", `"State": {"Status": "restarting"}`, "", Holds},
		"one death":           {"always", isRunning + `, "RestartCount": 1`, "", NoHold},
		"two deaths":          {"always", isRunning + `, "RestartCount": 2`, "", Holds},
		"unhealthy":           {"always", `"State": {"Status": "running", "Health": {"Status": "unhealthy"}}`, "", Holds},
		"paused":              {"always", `"State": {"Status": "paused", "Health": {"Status": "unhealthy"}}`, "", NoHold},
		"stopped":             {"always", killed, "", HoldsByTurn},
		"removed":             {"always", "", reboot, NoHold},
		"hidden":              {"always", "", "/var/lib/docker/containers/1/", Holds},
		"job ends":            {"no", `"State": {"Status": "exited"}`, reboot, NoHold},
		"job is stopped":      {"no", killed, "", NoHold},
		"ended by the reboot": {"no", killed, reboot, HoldsByTurn},
	}, func(h *fakehost.Host, c testCase) {
		h.Unit("docker.service")
		h.Prints("docker info", "/var/lib/docker")
		h.Prints("docker ps", "1")
		h.Prints("docker container inspect", inspected(c.policy, isRunning))
		before := read(h)
		h.Prints("docker container inspect", inspected(c.policy, c.after))
		if c.after == "" {
			h.Prints("docker ps")
		}
		if c.file != "" {
			h.Files(c.file)
		}
		now := read(h)
		fakehost.Equal(h, holdOf(now, before), c.want)
		now.Ignore = []string{"shop"}
		fakehost.Equal(h, holdOf(now, before), NoHold)
	})
}

func TestHold_ContainersWithRm(t *testing.T) {
	type testCase struct {
		started, successor string
		reboots            bool
		want               Hold
	}
	fakehost.Each(t, map[string]testCase{
		"server":   {"1999", "", true, HoldsByTurn},
		"job":      {"2999", "", true, NoHold},
		"stopped":  {"1999", "", false, NoHold},
		"replaced": {"1999", "another", true, NoHold},
	}, func(h *fakehost.Host, c testCase) {
		runs := func(name string) {
			h.Prints("docker ps", "1")
			h.Prints("docker container inspect", `[{"Id": "1", "Name": "/`+name+`",
				"State": {"Status": "running", "StartedAt": "`+c.started+`-01-01T00:00:00.5Z"},
				"HostConfig": {"AutoRemove": true, "PortBindings": {"80/tcp": [{"HostIp": "", "HostPort": "8080"}]}}}]`)
		}
		h.Unit("docker.service")
		h.Prints("docker info", "/var/lib/docker")
		runs("shop")
		before := read(h)
		h.Prints("docker ps")
		if c.successor != "" {
			runs(c.successor)
		}
		if c.reboots {
			h.Files("/proc/sys/kernel/random/boot_id=another")
		}
		fakehost.Equal(h, holdOf(read(h), before), c.want)
	})
}

func TestHold(t *testing.T) {
	well := unit.Summary{Duty: unit.Always, Well: true, Active: true}
	has := func(name string, s unit.Summary) Condition { return Condition{Units: map[string]unit.Summary{name: s}} }
	is := func(s unit.Summary) Condition { return has("a.service", s) }
	listens := func(port string) Condition {
		return Condition{Units: is(well).Units, Ports: map[string]string{port: "a.service"}, RandomPorts: 10000}
	}
	full := Condition{Mounts: map[string]Mount{"/a": {}}, Defects: map[string]string{"/a": "/a is full"}}
	for name, c := range map[string]struct {
		before, now Condition
		want        Hold
	}{
		"port moves":          {listens("80/tcp"), listens("81/tcp"), Holds},
		"port narrows":        {listens("80/tcp"), listens("80/tcp" + onLoopback), Holds},
		"random port moves":   {listens("10001/tcp"), listens("10002/tcp"), NoHold},
		"random port closes":  {listens("10001/tcp"), is(well), Holds},
		"reserved port moves": {listens("700/udp"), listens("701/udp"), NoHold},
		"paused for a job":    {listens("80/tcp"), is(unit.Summary{Stopped: true, PausedBy: "backup.service"}), NoHold},
		"one-shot fails":      {is(unit.Summary{Exited: true}), is(unit.Summary{Failed: true}), Holds},
		"one death":           {is(well), is(unit.Summary{Well: true, Restarts: 1}), NoHold},
		"two deaths":          {is(well), is(unit.Summary{Well: true, Restarts: 2}), Holds},
		"disabled":            {is(well), is(unit.Summary{Well: true, Duty: unit.Optional}), HoldsByTurn},
		"timer stops":         {has("a.timer", well), Condition{}, HoldsByTurn},
		"timer is retired":    {Condition{Units: has("a.timer", well).Units, UnitFiles: []string{"a.timer"}}, Condition{}, NoHold},
		"disk fills":          {Condition{Mounts: full.Mounts}, full, Holds},
		"full snapshot":       {Condition{}, full, NoHold},
		"older root helper":   {Condition{Containers: []string{"shop"}}, Condition{}, Holds},
	} {
		if got := holdOf(c.now, c.before); got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

func TestIsolation(t *testing.T) {
	well := unit.Summary{Duty: unit.Always, Well: true}
	before := Condition{Units: map[string]unit.Summary{"frr.service": well}, Routes: []string{"10.0.0.0/8"}, Network: Network{Routed: true}}
	for name, c := range map[string]struct {
		daemon unit.Summary
		now    Condition
		want   bool
	}{
		"partition":      {well, Condition{}, false},
		"failed":         {unit.Summary{Failed: true}, Condition{}, true},
		"learns nothing": {unit.Summary{Well: true, Updated: time.Now()}, Condition{}, true},
		"routes stay":    {unit.Summary{Failed: true}, before, false},
		"no carrier":     {unit.Summary{Failed: true}, Condition{Network: Network{NoCarrier: []string{"eth0"}}}, false},
	} {
		c.now.Units = map[string]unit.Summary{"frr.service": c.daemon}
		if got := c.now.Isolation(before, nil); (got != nil) != c.want {
			t.Errorf("%s: got %q", name, got)
		}
	}
}
