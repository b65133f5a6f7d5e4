package condition

import (
	"testing"
	"time"

	"github.com/theseusd/theseus/internal/testrig/fakehost"
)

type props = fakehost.Props

func wantedBy(names ...string) props { return props{"WantedBy": names} }

// addStarters adds a unit of each kind that starts others.
func addStarters(h *fakehost.Host) {
	h.Unit("multi-user.target", props{"Wants": []string{"a.service"}, "ActiveEnterTimestampMonotonic": uint64(5)})
	h.Unit("default.target", props{"Id": "appliance.target"})
	h.Unit("app.target", wantedBy("multi-user.target"))
	h.Unit("manual.target", wantedBy("a.service"))
	h.Unit("session-1.scope", props{"Transient": true})
	h.Unit("backup.service", props{"Type": "oneshot", "ActiveState": "activating", "TriggeredBy": []string{"backup.timer"}})
	h.Unit("setup.service", props{"Type": "oneshot"}, wantedBy("multi-user.target"))
	h.Unit("lazy.service", props{"TriggeredBy": []string{"lazy.socket"}})
	h.Unit("each.socket", props{"Accept": true})
	h.Files("/run/systemd/system/multi-user.target.wants/a.service")
}

func TestLosses_ByStarter(t *testing.T) {
	type testCase struct {
		starter, more    props
		ifStops, ifFails Kind
	}
	unneeded, untilReboot := props{"StopWhenUnneeded": true}, props{"UnitFileState": "enabled-runtime"}
	fakehost.Each(t, map[string]testCase{
		"enabled target":       {wantedBy("app.target"), nil, Stopped, Broken},
		"default target":       {wantedBy("appliance.target"), nil, Stopped, Broken},
		"device":               {wantedBy("dev-vport0.device"), nil, Stopped, Broken},
		"one-shot of the boot": {wantedBy("setup.service"), nil, Stopped, Broken},
		"generator":            {wantedBy("app.target"), untilReboot, Stopped, Broken},
		"until the reboot":     {wantedBy("multi-user.target"), untilReboot, "", Warning},
		"cycle":                {wantedBy("manual.target"), nil, "", Warning},
		"login":                {wantedBy("session-1.scope"), nil, "", Warning},
		"service of a socket":  {wantedBy("lazy.service"), nil, "", Broken},
		"connection":           {props{"TriggeredBy": []string{"each.socket"}}, nil, "", ""},
		"tunnel of a backup":   {wantedBy("backup.service"), unneeded, "", ""},
		"tunnel of a one-shot": {wantedBy("setup.service"), unneeded, "", ""},
		"shared tunnel":        {wantedBy("backup.service", "app.target"), unneeded, Stopped, Broken},
	}, func(h *fakehost.Host, c testCase) {
		addStarters(h)
		h.Unit("a.service", c.starter, c.more)
		before := read(h)
		kindAfter := func(change props) Kind {
			h.Unit("a.service", change)
			return append(read(h).Losses(before), Loss{})[0].Kind
		}
		fakehost.Equal(h, kindAfter(fakehost.Inactive), c.ifStops)
		fakehost.Equal(h, kindAfter(fakehost.Failed), c.ifFails)
	})
}

func TestLosses_ByCauseOfStop(t *testing.T) {
	type testCase struct {
		last      props
		journal   string
		conflicts []string
		want      string
	}
	const started, asked = "MESSAGE_ID=39f53479d3a045ac8e11786248231fbf", "MESSAGE_ID=9d1aaa27d60140bd96365438aad20286"
	const stopped = "stopped: a.service no longer runs"
	fakehost.Each(t, map[string]testCase{
		"finished":          {journal: started, want: "warning: a.service has ended by itself, with exit status 0"},
		"idle on the bus":   {journal: started, last: props{"BusName": "a.b", "ExecMainPID": uint32(8)}},
		"exits at a start":  {journal: started, last: props{"ExecMainPID": uint32(8)}, want: "stopped: a.service is inactive"},
		"killed":            {journal: started, last: props{"ExecMainCode": int32(2)}, want: stopped},
		"asked":             {journal: asked, want: stopped},
		"no journal":        {want: stopped},
		"for a cold backup": {journal: asked, conflicts: []string{"a.service"}, want: "warning: a.service is stopped while backup.service runs"},
	}, func(h *fakehost.Host, c testCase) {
		addStarters(h)
		h.Unit("a.service", wantedBy("multi-user.target"), props{"MainPID": uint32(7), "ExecMainPID": uint32(7)})
		before := read(h)
		h.Unit("a.service", fakehost.Inactive, props{"ExecMainCode": int32(1)}, c.last)
		h.Unit("backup.service", props{"Conflicts": c.conflicts})
		h.Prints("journalctl UNIT=a.service", c.journal)
		fakehost.Equal(h, describe(read(h).Losses(before)), c.want)
	})
}

func TestLosses_IdleSSHD(t *testing.T) {
	type testCase struct {
		after   props
		updated bool
		test    string
		want    string
	}
	const idle = "echo 'Missing privilege separation directory: /run/sshd' >&2; exit 255"
	fakehost.Each(t, map[string]testCase{
		"well":               {nil, true, idle, ""},
		"bad configuration":  {nil, false, "exit 255", "broken: sshd would not start again: see `sshd -t`"},
		"masked":             {props{"LoadState": "masked"}, false, idle, "broken: ssh.service would not start again, because its unit file is masked"},
		"about to start":     {fakehost.Queued, true, idle, "changing: ssh.service is inactive"},
		"fails after update": {fakehost.Failed, true, idle, "broken: ssh.service has failed"},
		"fails without one":  {fakehost.Failed, false, idle, "warning: ssh.service has failed"},
	}, func(h *fakehost.Host, c testCase) {
		const file = "/usr/lib/ssh.service"
		h.Files(file)
		h.Unit("ssh.socket", props{"Triggers": []string{"ssh.service"}})
		h.Unit("ssh.service", fakehost.Inactive, props{"TriggeredBy": []string{"ssh.socket"}, "FragmentPath": file})
		h.Answer("sshd", idle)
		before := read(h)
		if c.updated {
			time.Sleep(50 * time.Millisecond) // timestamps are coarse
			h.Files(file + "=new")
		}
		h.Unit("ssh.service", c.after)
		h.Answer("sshd", c.test)
		fakehost.Equal(h, describe(read(h).Losses(before)), c.want)
	})
}

func TestLosses_PortsOfLoginsAndJobs(t *testing.T) {
	type testCase struct {
		listener fakehost.Process
		want     string
	}
	fakehost.Each(t, map[string]testCase{
		"login":    {fakehost.Process{Unit: "session-1.scope"}, ""},
		"cron job": {fakehost.Process{Unit: "cron.service", Session: 2}, ""},
		"worker":   {fakehost.Process{Unit: "cron.service", Session: 1}, "warning: cron.service no longer listens on 8000/tcp"},
	}, func(h *fakehost.Host, c testCase) {
		main := h.Process(fakehost.Process{Unit: "cron.service", Session: 1})
		h.Unit("cron.service", wantedBy("multi-user.target"), props{"MainPID": uint32(main)})
		c.listener.Writes = "socket:[7]"
		h.Process(c.listener)
		h.Files("/proc/net/tcp=0: 00000000:1F40 00000000:0000 0A 0:0 0:0 0 0 0 7")
		before := read(h)
		h.Files("/proc/net/tcp=")
		fakehost.Equal(h, describe(read(h).Losses(before)), c.want)
	})
}

func TestLosses_MountsByStarter(t *testing.T) {
	type testCase struct {
		unit props
		want string
	}
	noauto := func(starter string) props {
		return props{"FragmentPath": "/a", "SourcePath": "/etc/fstab", "RequiredBy": []string{starter}}
	}
	fakehost.Each(t, map[string]testCase{
		"script":  {nil, "warning: /data is no longer mounted"},
		"job":     {noauto("backup.service"), ""},
		"service": {noauto("app.target"), "broken: /data is no longer mounted"},
	}, func(h *fakehost.Host, c testCase) {
		addStarters(h)
		h.Unit("data.mount", props{"ActiveEnterTimestampMonotonic": uint64(9)}, c.unit)
		h.Files("/etc/fstab=/dev/b /data xfs noauto", mountTable+"=2 1 0:1 / /data rw - xfs /dev/b rw")
		before := read(h)
		h.Files(mountTable + "=")
		fakehost.Equal(h, describe(read(h).Losses(before)), c.want)
	})
}

func TestLosses_DevicesSwapNames(t *testing.T) {
	fakehost.Run(t, func(h *fakehost.Host) {
		boot := func(id, data, other, mounted string) Condition {
			h.Files("/dev/a", "/dev/b", "/dev/disk/by-uuid/data -> "+data, "/dev/disk/by-uuid/other -> "+other,
				"/proc/sys/kernel/random/boot_id="+id, mountTable+"=2 1 0:1 / /data rw - xfs "+mounted+" rw")
			return read(h)
		}
		before := boot("1", "/dev/a", "/dev/b", "/dev/a")
		fakehost.Equal(h, boot("2", "/dev/b", "/dev/a", "/dev/b").Losses(before), nil)
		fakehost.Equal(h, describe(boot("3", "/dev/b", "/dev/a", "/dev/a").Losses(before)), "broken: /data has the file system of another device")
	})
}
