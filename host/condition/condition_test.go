package condition

import (
	"strings"
	"testing"
	"time"

	"github.com/theseusd/theseus/internal/os/unit"
	"github.com/theseusd/theseus/internal/testrig/fakehost"
)

func describe(losses []Loss) string {
	var all []string
	for _, l := range losses {
		all = append(all, string(l.Kind)+": "+l.Text)
	}
	return strings.Join(all, "; ")
}

func read(h *fakehost.Host) Condition {
	c, err := Read(h.Context())
	h.Check(err)
	return c
}

func TestLosses_Units(t *testing.T) {
	type testCase struct {
		before, after props
		want          string
	}
	const noStart = "broken: a.service would not start again, because "
	socket, byHand := props{"TriggeredBy": []string{"a.socket"}}, props{"WantedBy": []string{}}
	dying := props{"NRestarts": uint32(3), "ActiveEnterTimestamp": uint64(time.Now().Add(time.Hour).UnixMicro())}
	fakehost.Each(t, map[string]testCase{
		"well":               {},
		"fails":              {nil, fakehost.Failed, "broken: a.service has failed"},
		"stops":              {nil, fakehost.Inactive, "stopped: a.service no longer runs"},
		"init script":        {nil, props{"SubState": "exited"}, "stopped: a.service has no process"},
		"keeps dying":        {nil, dying, "settling: a.service has died within the last minute"},
		"died long ago":      {nil, props{"NRestarts": uint32(3)}, "warning: a.service has died, and was restarted"},
		"starts":             {nil, props{"ActiveState": "activating"}, "changing: a.service is activating"},
		"disabled":           {nil, byHand, "warning: a.service no longer starts at boot"},
		"firewall":           {props{"Type": "oneshot", "SubState": "exited"}, fakehost.Failed, "warning: a.service has failed"},
		"firewall, disabled": {props{"Type": "oneshot", "SubState": "exited"}, byHand, "warning: a.service no longer starts at boot"},
		"bad unit file":      {nil, props{"LoadState": "bad-setting"}, noStart + "systemd cannot load its unit file"},
		"not executable":     {nil, props{"ExecStart": []fakehost.Exec{{Path: "/dev/null"}}}, noStart + "its program /dev/null is not executable"},
		"renamed":            {nil, props{"Id": "b.service", "Names": []string{"a.service", "b.service"}}, ""},
		"had failed":         {fakehost.Failed, fakehost.Failed, ""},
		"was dying":          {dying, fakehost.Failed, "warning: a.service has failed"},
		"goes on dying":      {dying, nil, ""},
		"had died once":      {props{"NRestarts": uint32(1), "ActiveEnterTimestamp": dying["ActiveEnterTimestamp"]}, fakehost.Failed, "broken: a.service has failed"},
		"pauses":             {nil, props{"ActiveState": "activating", "SubState": "auto-restart", "Result": "success", "RestartUSec": uint64(600e6)}, ""},
		"one-shot":           {props{"Type": "oneshot"}, fakehost.Failed, ""},
		"transient":          {props{"Transient": true}, fakehost.Failed, ""},
		"timer":              {props{"TriggeredBy": []string{"a.timer"}}, fakehost.Failed, ""},
		"socket, idle":       {socket, fakehost.Inactive, ""},
		"socket, fails":      {socket, fakehost.Failed, "broken: a.service has failed"},
		"by hand, stops":     {byHand, fakehost.Inactive, ""},
		"by hand, fails":     {byHand, fakehost.Failed, "warning: a.service has failed"},
	}, func(h *fakehost.Host, c testCase) {
		h.Unit("a.service", props{"WantedBy": []string{"multi-user.target"}}, c.before)
		before := read(h)
		h.Unit("a.service", c.after)
		now := read(h)
		fakehost.Equal(h, describe(now.Losses(before)), c.want)
		now.Ignore = []string{"a"}
		fakehost.Equal(h, now.Losses(before), nil)
	})
}

func TestLosses_SocketsAndTimers(t *testing.T) {
	fakehost.Run(t, func(h *fakehost.Host) {
		names := []string{"a.service", "b.service", "c.service", "d.timer"}
		for _, name := range names {
			h.Unit(name, fakehost.Props{"WantedBy": []string{"multi-user.target"}})
		}
		before := read(h)
		for _, name := range names {
			h.Unit(name, fakehost.Inactive)
		}
		h.Unit("a.socket")
		h.Unit("other.socket", fakehost.Props{"Triggers": []string{"b.service"}})
		h.Unit("c.socket", fakehost.Failed)
		fakehost.Equal(h, describe(read(h).Losses(before)), "stopped: c.service no longer runs; warning: d.timer no longer runs")
	})
}

func TestLosses_WorkerRecyclesItself(t *testing.T) {
	fakehost.Run(t, func(h *fakehost.Host) {
		h.Unit("a.service", fakehost.Props{"WantedBy": []string{"multi-user.target"}})
		before := read(h)
		began := time.Now()
		h.Unit("a.service", fakehost.Props{"NRestarts": uint32(1), "ActiveEnterTimestamp": uint64(began.Add(-5 * time.Second).UnixMicro())})
		if losses := read(h).Losses(before); time.Since(began) < unit.SettleTime/2 { // unless the journal says so, it has died
			fakehost.Equal(h, describe(losses), "settling: a.service has died within the last minute")
		}
		h.Prints("journalctl UNIT=a.service", "MESSAGE_ID=7ad2d189f7e94e70a38c781354912448")
		fakehost.Equal(h, read(h).Losses(before), nil)
	})
}

func TestLosses_MountsAndNetwork(t *testing.T) {
	fakehost.Run(t, func(h *fakehost.Host) {
		const lasting = "2 1 0:1 / / rw - ext4 /dev/a rw\n2 1 0:1 / /net rw - autofs systemd-1 rw\n"
		h.Files(mountTable+"="+lasting+`2 1 0:1 / /my\040data rw - overlay /dev/b rw
2 1 0:1 / /logs rw - xfs /dev/c rw
2 1 0:1 / /net rw - nfs4 nas:/ rw
2 1 0:1 / /run/user/0 rw - tmpfs tmpfs rw
2 1 0:1 / /var/lib/containers/storage/overlay rw - ext4 /dev/a rw
2 1 0:1 / /srv/docker/x/merged rw - overlay overlay rw`,
			"/proc/net/tcp=0: 00000000:0016 00000000:0000 0A 0:0 0:0 0 0 0 7\n1: 00000000:9000 00000000:0000 0A 0:0 0:0 0 0 0 8",
			"/proc/net/route=eth0 00004D0A 00000000 0001 0 0 0 00FFFFFF 0 0 0\ndocker0 000011AC 00000000 0001 0 0 0 0000FFFF 0 0 0")
		h.Unit("ssh.service")
		h.Process(fakehost.Process{Unit: "ssh.service", Writes: "socket:[7]"})
		h.Unit("rpc.service", fakehost.Props{"SubState": "exited"})
		h.Process(fakehost.Process{Unit: "rpc.service", Writes: "socket:[8]"})
		before := read(h)
		h.Files(mountTable+"="+lasting+"2 1 0:1 / /logs rw - xfs /dev/c ro", "/proc/net/tcp=", "/proc/net/route=")
		fakehost.Equal(h, describe(read(h).Losses(before)), "broken: /logs has become read-only; broken: /my data is no longer mounted; "+
			"warning: ssh.service no longer listens on 22/tcp; warning: the route to 10.77.0.0/24 is gone")
	})
}

func TestLosses_NarrowedPortAndOtherSubtree(t *testing.T) {
	fakehost.Run(t, func(h *fakehost.Host) {
		h.Unit("api.service")
		h.Process(fakehost.Process{Unit: "api.service", Writes: "socket:[7]"})
		with := func(address, subtree string) Condition {
			h.Files("/proc/net/tcp=0: "+address+":1F40 00000000:0000 0A 0:0 0:0 0 0 0 7",
				mountTable+"=2 1 0:1 "+subtree+" /data rw shared:1 - xfs /dev/a rw")
			return read(h)
		}
		before := with("00000000", "/full")
		fakehost.Equal(h, describe(with("0100007F", "/empty").Losses(before)),
			"broken: /data shows /empty instead of /full; warning: api.service now has 8000/tcp only on loopback")
	})
}

func TestLosses_FstabMountOfContainers(t *testing.T) {
	fakehost.Run(t, func(h *fakehost.Host) {
		const dir = "/var/lib/docker/volumes"
		h.Files("/etc/fstab=/dev/b "+dir+" xfs nofail", mountTable+"=2 1 0:1 / "+dir+" rw - xfs /dev/b rw")
		before := read(h)
		h.Files(mountTable + "=")
		fakehost.Equal(h, describe(read(h).Losses(before)), "broken: "+dir+" is no longer mounted")
	})
}

func TestLosses_Others(t *testing.T) {
	mounted := func(kind string) Condition { return Condition{Mounts: map[string]Mount{"/a": {Type: kind}}} }
	sick := Condition{Unhealthy: "it fails"}
	for want, losses := range map[string][]Loss{
		"warning: a.timer no longer runs":    Condition{}.Losses(Condition{Units: map[string]unit.Summary{"a.timer": {Duty: unit.Always, Well: true}}}),
		"broken: /a has another file system": mounted("tmpfs").Losses(mounted("xfs")),
		"unhealthy: it fails":                sick.Losses(Condition{}),
		"":                                   sick.Losses(sick),
		"warning: only its services were checked: no helper": sick.Losses(Condition{Unknown: "no helper"}),
	} {
		if got := describe(losses); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestMountProblems(t *testing.T) {
	type testCase struct {
		fstab string
		unit  fakehost.Props
		want  string
	}
	const listed, lost, entered = "/dev/b /data/ xfs defaults 0 2\n", "neither /etc/fstab nor a unit", "ActiveEnterTimestampMonotonic"
	fakehost.Each(t, map[string]testCase{
		"listed":             {fstab: listed + "/swapfile none swap sw\n/dev/sr0 /cdrom udf noauto\n/dev/x /spare xfs nofail"},
		"through a link":     {fstab: "/dev/b\t/link"},
		"by hand":            {fstab: "#" + listed, want: lost},
		"noauto":             {fstab: "/dev/b /data xfs noauto", want: lost},
		"by a boot script":   {unit: fakehost.Props{entered: uint64(1)}},
		"removed from fstab": {unit: fakehost.Props{entered: uint64(1), "SourcePath": "/etc/fstab"}, want: lost},
		"enabled unit":       {unit: fakehost.Props{"FragmentPath": "/a", "WantedBy": []string{"local-fs.target"}}},
		"disabled unit":      {unit: fakehost.Props{"FragmentPath": "/a"}, want: lost},
		"noauto since the boot": {fstab: "/dev/b /data xfs noauto", want: lost,
			unit: fakehost.Props{"FragmentPath": "/a", "SourcePath": "/etc/fstab", "RequiredBy": []string{"local-fs.target"}}},
		"wrong UUID":    {fstab: `UUID="1a-2b" /data xfs nofail`, want: "which does not exist"},
		"never mounted": {fstab: listed + "/dev/b /new xfs defualts", want: "requires /new"},
	}, func(h *fakehost.Host, c testCase) {
		h.Files(mountTable+"=2 1 0:1 / / rw - ext4 /dev/a rw\n2 1 0:1 / /data rw - xfs /dev/b rw", "/etc/fstab="+c.fstab, "/dev/b", "/data/", "/link -> /data")
		h.Unit("multi-user.target", fakehost.Props{entered: uint64(5)})
		h.Unit("data.mount", fakehost.Props{entered: uint64(9)}, c.unit)
		found, err := MountProblems(h.Context(), func(string) bool { return false })
		h.Check(err)
		h.Says(strings.Join(found, "; "), c.want)
		found, err = MountProblems(h.Context(), func(string) bool { return true })
		h.Check(err)
		fakehost.Equal(h, found, nil)
	})
}
