package patch

import (
	"os"
	"strings"
	"testing"

	"github.com/theseusd/theseus/host"
	"github.com/theseusd/theseus/host/disk"
	"github.com/theseusd/theseus/host/hosttest"
	"github.com/theseusd/theseus/host/system"
	"github.com/theseusd/theseus/internal/testrig/fakehost"
	"github.com/theseusd/theseus/model"
)

var libUpdate = []model.PackageChange{{Name: "lib", From: "1", To: "2", Security: true}}

func TestPatch_FromFreezeToDone(t *testing.T) {
	fakehost.Run(t, func(h *fakehost.Host) {
		hosttest.EnabledDebian(h)
		s := wholeHost
		frozen := hosttest.Must(s.Freeze(h.Context(), "run", nil, model.HostRun{}))
		fakehost.Equal(h, frozen.Packages, libUpdate)
		h.Says(h.Calls(), "--download-only")
		fakehost.Equal(h, frozen.Effects, map[string]host.Effect{"lib": {}})
		fakehost.Equal(h, []bool{frozen.Needs.Pending, disk.Exists(system.PatchDir + "/current/lists")}, []bool{true, true})
		fakehost.Equal(h, hosttest.Must(s.Freeze(h.Context(), "run", nil, model.HostRun{})), frozen)
		fakehost.Equal(h, hosttest.Must(s.Needs(h.Context(), "run")), frozen.Needs)
		_, err := s.Patch(h.Context(), "other")
		h.Fails(err, "start the patch again")
		fakehost.Equal(h, strings.Contains(h.Calls(), "--download-only"), false)

		fakehost.Equal(h, hosttest.Must(s.Patch(h.Context(), "run")), system.Progress{})
		h.Says(h.Calls(), "systemd-run")
		hosttest.BeginInstallation(h)
		hosttest.Must(Disable(""))
		fakehost.Equal(h, hosttest.Must(s.Patch(h.Context(), "run")), system.Progress{})
		fakehost.Equal(h, hosttest.Must(s.Needs(h.Context(), "run")).Installing, true)

		h.Unit(hosttest.PatchUnit, fakehost.Inactive)
		h.Files(system.ConfigFile, system.PatchDir+"/current/result")
		h.Prints("dpkg-query ${Version}", "installed lib amd64 2")
		fakehost.Equal(h, hosttest.Must(s.Patch(h.Context(), "run")), system.Progress{Done: true})
		n := hosttest.Must(s.Needs(h.Context(), "run"))
		fakehost.Equal(h, n, host.Needs{Boot: n.Boot, Reboot: model.NeedNo, Changed: libUpdate})

		h.Prints("apt-get")
		fakehost.Equal(h, hosttest.Must(s.Freeze(h.Context(), "next", nil, model.HostRun{})).Packages, nil)
		fakehost.Equal(h, hosttest.Must(s.Patch(h.Context(), "next")), system.Progress{Done: true})
		fakehost.Equal(h, strings.Contains(h.Calls(), "install"), false)
	})
}

func TestFreeze_DryRun(t *testing.T) {
	fakehost.Run(t, func(h *fakehost.Host) {
		hosttest.EnabledDebian(h)
		h.Files(system.PatchDir + "/preview/frozen.json={}") // of a dry run that was killed
		fakehost.Equal(h, hosttest.Must(wholeHost.Freeze(h.Context(), "", nil, model.HostRun{})).Packages, libUpdate)
		fakehost.Equal(h, []bool{strings.Contains(h.Calls(), "--download-only"), disk.Exists(system.PatchDir + "/preview"), disk.Exists(system.PatchDir + "/current")}, []bool{false, false, false})
	})
}

func TestFreeze_Refusals(t *testing.T) {
	type testCase struct {
		setup func(h *fakehost.Host)
		kind  model.Kind
		want  string
	}
	fakehost.Each(t, map[string]testCase{
		"disabled":       {func(h *fakehost.Host) { hosttest.Must(Disable("")) }, model.Refused, "not enabled"},
		"installing":     {hosttest.BeginInstallation, model.Conflict, "still running"},
		"locked":         {func(h *fakehost.Host) { h.Lock(hosttest.AptLock) }, model.Conflict, "lock is held"},
		"download fails": {func(h *fakehost.Host) { h.Answer("apt-get --download-only", "exit 1") }, model.Refused, "download the updates"},
	}, func(h *fakehost.Host, c testCase) {
		hosttest.EnabledDebian(h)
		c.setup(h)
		_, err := wholeHost.Freeze(h.Context(), "run", nil, model.HostRun{})
		h.Fails(err, c.want)
		fakehost.Equal(h, model.KindOf(err), c.kind)
		fakehost.Equal(h, disk.Exists(system.PatchDir+"/run-run/lists"), false)
	})
}

func TestNeeds_Reboot(t *testing.T) {
	fakehost.Run(t, func(h *fakehost.Host) {
		hosttest.EnabledDebian(h)
		h.Lock(hosttest.AptLock)
		h.Says(hosttest.Must(wholeHost.Needs(h.Context(), "")).Locked, "lock is held")
		h.Files(system.ConfigFile + "=package-manager: dnf")
		h.Prints("rpm")
		h.Prints("dnf", "  * glibc", "Reboot is required")
		fakehost.Equal(h, hosttest.Must(wholeHost.Needs(h.Context(), "")).RebootReason, "glibc")
		fakehost.Equal(h, hosttest.Must(wholeHost.needs(h.Context(), []model.PackageChange{{Name: "kernel"}})).RebootReason, "a new kernel")
	})
}

func TestStatus_Updates(t *testing.T) {
	fakehost.Run(t, func(h *fakehost.Host) {
		hosttest.EnabledDebian(h)
		hosttest.FakeRegistration(h, "app")
		h.Files(`/etc/os-release=PRETTY_NAME="Debian 12"`)
		h.Prints("apt-get", "Inst a [1] (2 a-security [all])", "Inst b [1] (2 a-security [all])", "Inst c [1] (2 a [all])")
		s := hosttest.Must(wholeHost.Status(h.Context()))
		fakehost.Equal(h, []int{s.Updates, s.SecurityUpdates, s.HeldSecurityUpdates, len(s.Warnings)}, []int{3, 2, 1, 0}) // lib is kept back
		fakehost.Equal(h, s.Distribution, "Debian 12")
		s = hosttest.Must(wholeHost.Status(h.Context()))
		fakehost.Equal(h, strings.Count(h.Calls(), "dist-upgrade"), 1)
		h.Files("-" + system.ConfigFile)
		fakehost.Equal(h, hosttest.Must(wholeHost.Status(h.Context())).Warnings, s.Warnings)
	})
}

// The member calls an operator with the first warning of a host that has a host.yaml, and is not enabled.
func TestStatus_BrokenSettings(t *testing.T) {
	fakehost.Each(t, map[string]string{"syntax": "exclude: [a", "unknown key": "und: true", "binary": "a\x00\x00b"},
		func(h *fakehost.Host, text string) {
			hosttest.EnabledDebian(h)
			h.Files(system.ConfigFile + "=" + text)
			s := hosttest.Must(wholeHost.Status(h.Context()))
			fakehost.Equal(h, s.Enabled, false)
			h.Says(s.Warnings[0], system.ConfigFile)
		})
}

var wholeHost = Local{Local: hosttest.WholeHost}

func TestPatch_SeveralRuns(t *testing.T) {
	fakehost.Each(t, map[string]bool{"own directory": false, "directory of an older helper": true}, func(h *fakehost.Host, older bool) {
		hosttest.EnabledDebian(h)
		ctx := h.Context()
		hosttest.Must(wholeHost.Freeze(ctx, "slow", nil, model.HostRun{}))
		if older {
			h.Check(os.Remove(currentDir))
			h.Check(os.Rename(system.PatchDir+"/run-slow", currentDir))
		}
		hosttest.Must(wholeHost.Freeze(ctx, "../urgent", []string{"slow"}, model.HostRun{}))
		hosttest.Must(wholeHost.Freeze(ctx, "", nil, model.HostRun{}))
		hosttest.Must(wholeHost.Patch(ctx, "../urgent"))
		h.Says(h.Calls(), system.PatchDir+"/run-.._urgent/install.sh")
		h.Unit(hosttest.PatchUnit, fakehost.Props{"ActiveState": "active"})
		h.Says(hosttest.Must(wholeHost.Patch(ctx, "slow")).Waits, "still running")
		h.Says(hosttest.Must(wholeHost.Needs(ctx, "slow")).Locked, "still running")

		h.Unit(hosttest.PatchUnit, fakehost.Inactive)
		hosttest.Must(wholeHost.Freeze(ctx, "third", []string{"slow"}, model.HostRun{}))
		_, err := wholeHost.Needs(ctx, "../urgent")
		h.Fails(err, "start the patch again")
		fakehost.Equal(h, hosttest.Must(wholeHost.Needs(ctx, "slow")).Pending, true)
		h.Prints("dpkg-query ${Version}", "installed lib amd64 3")
		fakehost.Equal(h, hosttest.Must(wholeHost.Needs(ctx, "slow")).Pending, false)

		hosttest.Must(wholeHost.Freeze(ctx, "next", nil, model.HostRun{}))
		fakehost.Equal(h, wholeHost.dirsExcept(nil), []string{system.PatchDir + "/run-next"})
		fakehost.Equal(h, hosttest.Must(CurrentRun()), "next")
	})
}
