package patch

import (
	"cmp"
	"fmt"
	"testing"

	"github.com/theseusd/theseus/host"
	"github.com/theseusd/theseus/host/hosttest"
	"github.com/theseusd/theseus/host/records"
	"github.com/theseusd/theseus/host/system"
	"github.com/theseusd/theseus/internal/testrig/fakehost"
	"github.com/theseusd/theseus/model"
)

// logindStartedAt returns the set-up of a host whose unattended-upgrades has started at the time 2.
func logindStartedAt(at uint64) func(*fakehost.Host) {
	return func(h *fakehost.Host) {
		h.Unit("unattended-upgrades.service", fakehost.Props{"ActiveEnterTimestamp": uint64(2)})
		h.Unit("systemd-logind.service", fakehost.Props{"ActiveEnterTimestamp": at})
	}
}

func TestReboot_WholeHost(t *testing.T) {
	type testCase struct {
		setup               func(h *fakehost.Host)
		calls, failure, err string
	}
	fakehost.Each(t, map[string]testCase{
		"idle":         {setup: func(*fakehost.Host) {}, calls: "systemctl reboot"},
		"fails":        {setup: func(h *fakehost.Host) { h.Answer("systemctl", "exit 1") }, calls: "systemctl reboot", failure: "exit status 1"},
		"has rebooted": {setup: func(h *fakehost.Host) { h.Files("/proc/sys/kernel/random/boot_id=second") }},
		"shuts down":   {setup: func(h *fakehost.Host) { h.Unit(fakehost.Manager, fakehost.Props{"SystemState": "stopping"}) }},
		"installs":     {setup: hosttest.BeginInstallation, err: "still running"},
		"locked":       {setup: func(h *fakehost.Host) { h.Lock(hosttest.AptLock) }, err: "lock is held"},
		"first logind": {setup: logindStartedAt(1), calls: "systemctl reboot"},
		"later logind": {setup: logindStartedAt(3), calls: "TryRestart unattended-upgrades.service, systemctl reboot"},
	}, func(h *fakehost.Host, c testCase) {
		hosttest.EnabledDebian(h)
		h.Prints("systemctl")
		c.setup(h)
		got, err := wholeHost.Reboot(h.Context(), "first")
		h.Fails(err, c.err)
		h.Says(got.Failure, c.failure)
		fakehost.Equal(h, h.Calls(), c.calls)
	})
}

func TestCheck_WholeHost(t *testing.T) {
	type testCase struct {
		order      model.HostRun
		file, unit string
		props      fakehost.Props
		want       string
	}
	patch, reboot := model.HostRun{Patch: true, Reboot: model.RebootNever}, model.HostRun{Reboot: model.RebootAlways}
	const interrupted = "/var/lib/dpkg/updates/1"
	manual, disabled := fakehost.Props{"WantedBy": []string{}}, fakehost.Props{"UnitFileState": "disabled"}
	fakehost.Each(t, map[string]testCase{
		"patch ignores the boot": {order: patch, file: "-/proc/sys", props: manual},
		"possible hazard":        {order: reboot, props: fakehost.Props{"NeedDaemonReload": true}},
		"broken dpkg, reboot":    {order: reboot, file: interrupted, want: "dpkg was interrupted"},
		"no dpkg, reboot":        {order: reboot, file: "-/var/lib/dpkg"},
		"fstab":                  {order: reboot, file: "/etc/fstab=/dev/sdb /data ext4", want: "/dev/sdb, which does not exist"},
		"unhealthy":              {order: patch, file: system.ConfigFile + "=healthy: exit 3", want: "exit status 3"},
		"broken dpkg":            {order: patch, file: interrupted, want: "dpkg was interrupted"},
		"no keys":                {order: model.HostRun{Offline: true}, want: "trusts no key"},
		"no boot ID":             {order: reboot, file: "-/proc/sys", want: "could not be verified"},
		"theseusd without unit":  {order: reboot, file: fmt.Sprint("-/proc/", fakehost.FirstPID), want: "does not run as a unit"},
		"helper disabled":        {order: reboot, unit: host.HelperUnit, props: disabled, want: host.HelperUnit + " would not start"},
		"service disabled":       {order: reboot, props: manual, want: "app.service would not start"},
		"hazard":                 {order: patch, props: fakehost.Props{"Transient": true}, want: "is transient"},
		"unknown need":           {order: patch, file: records.EnvDir + "/b.yaml=start: exit\nstop: exit\nhealthy: exit\nneeds: [app, db]", want: "b needs db, which"},
	}, func(h *fakehost.Host, c testCase) {
		hosttest.EnabledDebian(h)
		hosttest.FakeRegistration(h, "app")
		daemon := h.Process(fakehost.Process{Unit: "theseusd.service"})
		h.Unit("theseusd.service", fakehost.Props{"UnitFileState": "enabled"})
		h.Unit(host.HelperUnit, fakehost.Props{"UnitFileState": "enabled"})
		h.Unit(cmp.Or(c.unit, hosttest.AppUnit), c.props)
		h.Files(c.file)
		hosttest.WantFindings(h, hosttest.Must(OpenLocal(host.Config{Daemon: daemon}).Check(h.Context(), c.order)), c.want)
	})
}

func TestCheckBootFiles_MissingInitrd(t *testing.T) {
	fakehost.Run(t, func(h *fakehost.Host) {
		hosttest.EnabledDebian(h)
		h.Files("/boot/vmlinuz-"+system.CurrentBoot("").Kernel, "/usr/sbin/update-initramfs")
		var in host.Inspection
		h.Check(checkBootFiles(h.Context(), &in, system.Config{}, model.RebootAlways))
		hosttest.WantFindings(h, in.Findings, "is missing or empty")
	})
}

// The test only compares the commands' names, and runs neither command.
func TestRebootCommand_NamesItsOrigin(t *testing.T) {
	for configured, want := range map[string]string{"": "`systemctl reboot`", "true": "the reboot command of " + system.ConfigFile} {
		if command, err := OpenLocal(host.Config{}).rebootCommand(system.Config{Reboot: configured}); err != nil || command.Name != want {
			t.Errorf("got %q, %v, want %q", command.Name, err, want)
		}
	}
}

func TestRebootCommand_NoDefaultBelowRoot(t *testing.T) {
	fakehost.Run(t, func(h *fakehost.Host) {
		h.Files("/tmp/proc/sys/kernel/random/boot_id=first")
		_, err := OpenLocal(host.Config{Root: "/tmp"}).rebootCommand(system.Config{})
		h.Fails(err, "reboots only with the reboot command")
	})
}
