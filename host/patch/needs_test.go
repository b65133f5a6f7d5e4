package patch

import (
	"maps"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/theseusd/theseus/host"
	"github.com/theseusd/theseus/host/hosttest"
	"github.com/theseusd/theseus/host/records"
	"github.com/theseusd/theseus/host/system"
	"github.com/theseusd/theseus/internal/testrig/fakehost"
	"github.com/theseusd/theseus/model"
)

func TestNeeds_Restarts(t *testing.T) {
	type testCase struct {
		process  fakehost.Process
		props    fakehost.Props // of app.service
		file     string
		restarts bool
	}
	requires := func(name string) fakehost.Props { return fakehost.Props{"Requires": []string{name}} }
	const postinst = "/var/lib/dpkg/info/lib:amd64.postinst="
	fakehost.Each(t, map[string]testCase{
		"bystander":             {process: fakehost.Process{Args: "/usr/lib"}},
		"maps the library":      {process: fakehost.Process{Maps: "/usr/lib/lib.so"}, restarts: true},
		"stale":                 {process: fakehost.Process{Exe: "/usr/bin/old (deleted)"}, restarts: true},
		"script through a link": {props: fakehost.Props{"ExecStart": []fakehost.Exec{{Path: "/alias/lib.so"}}}, file: "/alias -> /usr/lib", restarts: true},
		"drop-in":               {props: fakehost.Props{"DropInPaths": []string{"/usr/lib/lib.so"}}, restarts: true},
		"requires":              {props: requires("tunnel.service"), restarts: true},
		"through another unit":  {props: fakehost.Props{"PartOf": []string{"between.target"}}, restarts: true},
		"only wants":            {props: fakehost.Props{"Wants": []string{"tunnel.service"}}},
		"systemd's target":      {props: requires("sysinit.target")},
		"debhelper":             {file: postinst + "\tdeb-systemd-invoke $_dh_action 'a.socket' 'app.service' >/dev/null", restarts: true},
		"init script":           {file: postinst + "invoke-rc.d --quiet app restart || true", restarts: true},
		"script reloads":        {file: postinst + "systemctl reload app\n# systemctl restart app"},
		"without a unit":        {file: records.EnvDir + "/app.yaml=start: exit\nstop: exit\nhealthy: exit", restarts: true},
	}, func(h *fakehost.Host, c testCase) {
		hosttest.EnabledDebian(h)
		hosttest.FakeRegistration(h, "app")
		hosttest.FakeRegistration(h, "web")
		h.Files("/usr/lib/lib.so", "/var/lib/dpkg/info/lib:amd64.list=/usr/lib/lib.so", c.file, records.EnvDir+"/web.yaml=unit: web.service\nhealthy: exit\nneeds: [app]")
		c.process.Unit = hosttest.AppUnit
		h.Process(c.process)
		h.Process(fakehost.Process{Unit: "tunnel.service", Maps: "/usr/lib/lib.so"})
		h.Unit("tunnel.service")
		h.Unit("between.target", fakehost.Inactive, fakehost.Props{"BindsTo": []string{"tunnel.service"}})
		h.Unit("sysinit.target", fakehost.Props{"FragmentPath": "/usr/lib/lib.so", "Documentation": []string{"man:systemd.special(7)"}})
		h.Unit(hosttest.AppUnit, c.props)
		var want []string
		if c.restarts {
			want = []string{"web", "app"}
		}
		fakehost.Equal(h, hosttest.Must(wholeHost.needs(h.Context(), libUpdate)).Restart, want)
		both := host.Frozen{Packages: append([]model.PackageChange{{Name: "other", From: "1", To: "2"}}, libUpdate...)}
		both.Needs = hosttest.Must(wholeHost.needs(h.Context(), both.Packages))
		effects := hosttest.Must(wholeHost.effects(h.Context(), both))
		if c.process.Exe == "" { // old code needs a restart whatever is approved
			fakehost.Equal(h, effects["lib"].Restart, want)
		}
		fakehost.Equal(h, effects["lib"].Others, []string{"tunnel.service"})
		if !strings.Contains(c.file, "app.yaml") { // without a unit, any update may affect it
			fakehost.Equal(h, effects["other"], host.Effect{})
		}
	})
}

func TestOthers_StaleUnits(t *testing.T) {
	fakehost.Run(t, func(h *fakehost.Host) {
		hosttest.EnabledDebian(h)
		hosttest.FakeRegistration(h, "app")
		h.Files(system.ConfigFile + "=ignore: [ignored]")
		for name, props := range map[string]fakehost.Props{
			"app": {"Requires": []string{"cron.service"}}, "cron": {}, "dbus": {}, "ignored": {}, "theseusd": {}, "theseus-patch": {},
			"auditd":  {"RefuseManualStop": true},
			"backup":  {"TriggeredBy": []string{"backup.timer"}},
			"brief":   {"TriggeredBy": []string{"brief.timer"}, "ActiveEnterTimestamp": uint64(time.Now().UnixMicro())},
			"oneshot": {"ActiveState": "activating"},
		} {
			h.Unit(name+".service", props)
			h.Process(fakehost.Process{Unit: name + ".service", Maps: "/usr/lib/a.so (deleted)"})
		}
		h.Unit(hosttest.WebUnit)
		h.Process(fakehost.Process{Unit: hosttest.WebUnit, Maps: "/usr/lib/a.so"})

		s := hosttest.Must(wholeHost.Status(h.Context()))
		fakehost.Equal(h, s.NeedsRestart, []string{"app"})
		fakehost.Equal(h, slices.Sorted(maps.Keys(s.Stale)), []string{"auditd.service", "backup.service", "cron.service", "dbus.service"})
		o := hosttest.Must(wholeHost.Needs(h.Context(), "")).Others
		fakehost.Equal(h, o.Reboot, []string{"auditd.service", "dbus.service"})
		fakehost.Equal(h, o.Services, []string{"app"})

		h.Calls()
		h.Leaves("TryRestart cron.service", fakehost.Failed)
		h.Says(hosttest.Must(wholeHost.RestartOthers(h.Context())).Failure, "cron.service has failed")
		fakehost.Equal(h, h.Calls(), "TryRestart cron.service")
		hosttest.Must(Disable(""))
		_, err := wholeHost.RestartOthers(h.Context())
		h.Fails(err, "not enabled")
	})
}

func TestOthers_ReplacedUnitFile(t *testing.T) {
	fakehost.Run(t, func(h *fakehost.Host) {
		hosttest.EnabledDebian(h)
		for _, name := range []string{"shop", "worker@1", "extended", "overridden", "getty@tty1", "untouched"} {
			h.Unit(name + ".service")
			h.Process(fakehost.Process{Unit: name + ".service"}) // it began at the boot
		}
		const dir = "/usr/lib/systemd/system/"
		h.Files(dir+"shop.service", dir+"worker@.service", dir+"extended.service.d/a.conf", dir+"getty@.service",
			dir+"overridden.service", "/etc/systemd/system/overridden.service")
		o := hosttest.Must(wholeHost.Needs(h.Context(), "")).Others
		fakehost.Equal(h, o.Restart, []string{"extended.service", "shop.service", "worker@1.service"})
		fakehost.Equal(h, slices.Sorted(maps.Keys(o.Stale)), o.Restart)
	})
}

func TestOthers_LingeringUser(t *testing.T) {
	fakehost.Run(t, func(h *fakehost.Host) {
		hosttest.EnabledDebian(h)
		h.Files("/var/lib/systemd/linger/app", "/etc/passwd=root:x:0:0::/:\napp:x:1500:1::/:\nguest:x:1501:1::/:\n")
		for _, name := range []string{"user@1500.service", "user@1501.service"} {
			h.Unit(name)
			h.Process(fakehost.Process{Unit: name + "/app.slice/shop.service", Maps: "/usr/lib/a.so (deleted)"})
		}
		fakehost.Equal(h, hosttest.Must(wholeHost.Needs(h.Context(), "")).Others.Reboot, []string{"user@1500.service"})
	})
}

func TestFreeze_NoSecuritySource(t *testing.T) {
	fakehost.Run(t, func(h *fakehost.Host) {
		hosttest.EnabledDebian(h)
		h.Prints("apt-cache policy", " 500 file:/main ./ Packages", "     release o=Debian,a=stable")
		h.Files("/etc/os-release=VERSION_CODENAME=bookworm", "/var/lib/apt/lists/mirror_dists_bookworm_main_Packages")
		frozen := hosttest.Must(wholeHost.Freeze(h.Context(), "run", nil, model.HostRun{}))
		h.Says(strings.Join(frozen.Needs.Warnings, "|"), "add bookworm-security")
	})
}

func TestNeeds_NamesFilesThatWereSetAside(t *testing.T) {
	fakehost.Run(t, func(h *fakehost.Host) {
		hosttest.EnabledDebian(h)
		hosttest.Must(wholeHost.Freeze(h.Context(), "run", nil, model.HostRun{}))
		h.Files("/etc/earlier.dpkg-dist")
		time.Sleep(50 * time.Millisecond) // timestamps are coarse
		hosttest.Must(wholeHost.Patch(h.Context(), "run"))
		h.Files(system.PatchDir+"/current/result", "/etc/a.dpkg-dist", "/etc/b/c.ucf-dist", "/etc/d.rpmsave", "/usr/bin/own", "/usr/bin/other",
			"/var/lib/dpkg/diversions=/usr/bin/own\n/usr/bin/own.distrib\n:\n/usr/bin/other\n/usr/bin/other.real\nwrapper\n")
		h.Prints("dpkg-query ${Version}", "installed lib amd64 2")
		h.Prints("dpkg-query --listfiles", "/usr/bin/own\nlocally diverted to: /usr/bin/own.distrib\n/usr/bin/other")
		hosttest.Must(wholeHost.Patch(h.Context(), "run"))
		h.Says(strings.Join(hosttest.Must(wholeHost.Needs(h.Context(), "run")).Warnings, "|"),
			"merge /etc/a.dpkg-dist, /etc/b/c.ucf-dist|...merge /etc/d.rpmsave|...the update of /usr/bin/own out")
	})
}

func TestPatch_WakesServiceOfSocket(t *testing.T) {
	fakehost.Run(t, func(h *fakehost.Host) {
		hosttest.EnabledDebian(h)
		for _, name := range []string{"ssh", "idle", "closed"} {
			h.Unit(name+".service", fakehost.Props{"TriggeredBy": []string{name + ".socket"}})
			h.Unit(name + ".socket")
		}
		h.Unit("idle.service", fakehost.Inactive)
		h.Unit("moved.service", fakehost.Props{"WantedBy": []string{"multi-user.target"}})
		hosttest.Must(wholeHost.Freeze(h.Context(), "run", nil, model.HostRun{}))
		hosttest.Must(wholeHost.Patch(h.Context(), "run"))
		for _, name := range []string{"ssh.service", "closed.service", "closed.socket"} {
			h.Unit(name, fakehost.Inactive)
		}
		h.Unit("moved.socket")
		h.Unit("moved.service", fakehost.Inactive, fakehost.Props{"TriggeredBy": []string{"moved.socket"}})
		h.Files(system.PatchDir + "/current/result")
		h.Prints("dpkg-query ${Version}", "installed lib amd64 2")
		fakehost.Equal(h, hosttest.Must(wholeHost.Patch(h.Context(), "run")), system.Progress{Done: true})
		fakehost.Equal(h, regexp.MustCompile(`Start \w+`).FindAllString(h.Calls(), -1), []string{"Start moved", "Start ssh"})
	})
}

func TestRebootOnly(t *testing.T) {
	for names, want := range map[string]bool{
		"getty@tty1 user@1000 rc-local lxc@web lxcfs systemd-nspawn@db libvirtd openvpn-client@site frr bird strongswan-starter": true,
		"systemd-networkd": true,
		"cron ssh birdwatcher user-sync networkd-dispatcher": false,
	} {
		for name := range strings.FieldsSeq(names) {
			if rebootOnly.MatchString(name+".service") != want {
				t.Errorf("%s: want %t", name, want)
			}
		}
	}
}
