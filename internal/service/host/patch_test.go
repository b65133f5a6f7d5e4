package host

import (
	"archive/tar"
	"bytes"
	"crypto/sha256"
	"fmt"
	"io"
	"strings"
	"testing"

	"github.com/theseusd/theseus/internal/service/host/internal/fakehost"
	"github.com/theseusd/theseus/internal/service/host/system"
	"github.com/theseusd/theseus/internal/service/pack"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/staging"
)

const patchUnit, aptLock = "theseus-patch.service", "/var/lib/dpkg/lock"

var libUpdate = []model.PackageChange{{Name: "lib", From: "1", To: "2", Security: true}}

func enabledDebian(h *fakehost.Host) {
	h.Debian()
	fakeCommands(h)
	h.Files(system.ConfigFile, "/run/systemd/container")
}

func beginInstallation(h *fakehost.Host) {
	h.Files(patchDir + "/current/attempt.1")
	h.Unit(patchUnit, fakehost.Props{"ActiveState": "active"})
}

func TestPatch_FromFreezeToDone(t *testing.T) {
	fakehost.Run(t, func(h *fakehost.Host) {
		enabledDebian(h)
		s := OpenSystem(Config{})
		frozen := must(s.Freeze(h.Context(), "run", model.HostRun{}))
		fakehost.Equal(h, frozen.Packages, libUpdate)
		h.Says(h.Calls(), "--download-only")
		fakehost.Equal(h, []bool{frozen.Needs.Pending, exists(patchDir + "/current/lists")}, []bool{true, true})
		fakehost.Equal(h, must(s.Freeze(h.Context(), "run", model.HostRun{})), frozen)
		fakehost.Equal(h, must(s.Needs(h.Context(), "run")), frozen.Needs)
		_, err := s.Patch(h.Context(), "other")
		h.Fails(err, "start the patch again")
		fakehost.Equal(h, strings.Contains(h.Calls(), "apt-get"), false)

		fakehost.Equal(h, must(s.Patch(h.Context(), "run")), system.Progress{})
		h.Says(h.Calls(), "systemd-run")
		beginInstallation(h)
		must(Disable(""))
		fakehost.Equal(h, must(s.Patch(h.Context(), "run")), system.Progress{})
		fakehost.Equal(h, must(s.Needs(h.Context(), "run")).Installing, true)

		h.Unit(patchUnit, fakehost.Inactive)
		h.Files(system.ConfigFile, patchDir+"/current/result")
		h.Prints("dpkg-query ${Version}", "installed lib amd64 2")
		fakehost.Equal(h, must(s.Patch(h.Context(), "run")), system.Progress{Done: true})
		n := must(s.Needs(h.Context(), "run"))
		fakehost.Equal(h, n, Needs{Boot: n.Boot, Reboot: model.NeedNo, Changed: libUpdate})

		h.Prints("apt-get")
		fakehost.Equal(h, must(s.Freeze(h.Context(), "next", model.HostRun{})).Packages, nil)
		fakehost.Equal(h, must(s.Patch(h.Context(), "next")), system.Progress{Done: true})
		fakehost.Equal(h, strings.Contains(h.Calls(), "install"), false)
	})
}

func TestFreeze_DryRun(t *testing.T) {
	fakehost.Run(t, func(h *fakehost.Host) {
		enabledDebian(h)
		h.Files(patchDir + "/preview/frozen.json={}") // of a dry run that was killed
		fakehost.Equal(h, must(wholeHost.Freeze(h.Context(), "", model.HostRun{})).Packages, libUpdate)
		fakehost.Equal(h, []bool{strings.Contains(h.Calls(), "--download-only"), exists(patchDir + "/preview"), exists(patchDir + "/current")}, []bool{false, false, false})
	})
}

func TestFreeze_Refusals(t *testing.T) {
	type testCase struct {
		setup func(h *fakehost.Host)
		kind  model.Kind
		want  string
	}
	fakehost.Each(t, map[string]testCase{
		"disabled":       {func(h *fakehost.Host) { must(Disable("")) }, model.Refused, "not enabled"},
		"installing":     {beginInstallation, model.Conflict, "still running"},
		"locked":         {func(h *fakehost.Host) { h.Lock(aptLock) }, model.Conflict, "lock is held"},
		"download fails": {func(h *fakehost.Host) { h.Answer("apt-get --download-only", "exit 1") }, model.Refused, "download the updates"},
	}, func(h *fakehost.Host, c testCase) {
		enabledDebian(h)
		c.setup(h)
		_, err := wholeHost.Freeze(h.Context(), "run", model.HostRun{})
		h.Fails(err, c.want)
		fakehost.Equal(h, model.KindOf(err), c.kind)
		fakehost.Equal(h, exists(patchDir+"/current/lists"), false)
	})
}

func TestNeeds_Reboot(t *testing.T) {
	fakehost.Run(t, func(h *fakehost.Host) {
		enabledDebian(h)
		h.Lock(aptLock)
		h.Says(must(wholeHost.Needs(h.Context(), "")).Locked, "lock is held")
		h.Files(system.ConfigFile + "=package-manager: dnf")
		h.Prints("rpm")
		h.Prints("dnf", "  * glibc", "Reboot is required")
		fakehost.Equal(h, must(wholeHost.Needs(h.Context(), "")).RebootReason, "glibc")
		fakehost.Equal(h, must(wholeHost.needs(h.Context(), []model.PackageChange{{Name: "kernel"}})).RebootReason, "a new kernel")
	})
}

func TestStatus_Updates(t *testing.T) {
	fakehost.Run(t, func(h *fakehost.Host) {
		enabledDebian(h)
		fakeRegistration(h, "app")
		h.Files(`/etc/os-release=PRETTY_NAME="Debian 12"`)
		h.Prints("apt-get", "Inst a [1] (2 a-security [all])", "Inst b [1] (2 a-security [all])", "Inst c [1] (2 a [all])")
		s := must(OpenSystem(Config{}).Status(h.Context()))
		fakehost.Equal(h, []int{s.Updates, s.SecurityUpdates, s.HeldSecurityUpdates, len(s.Warnings)}, []int{3, 2, 1, 0}) // lib is kept back
		fakehost.Equal(h, s.Distribution, "Debian 12")
		s = must(wholeHost.Status(h.Context()))
		fakehost.Equal(h, strings.Count(h.Calls(), "dist-upgrade"), 1)
		h.Files("-" + system.ConfigFile)
		fakehost.Equal(h, must(wholeHost.Status(h.Context())).Warnings, s.Warnings)
	})
}

// debsPackage returns a package with a deb of lib 2.
func debsPackage(h *fakehost.Host, key staging.Key) *bytes.Reader {
	archive := "!<arch>\n"
	for _, member := range []string{"debian-binary", "control.tar", "data.tar"} {
		const control = "Package: lib\nVersion: 2\nArchitecture: amd64\n"
		content := bytes.NewBufferString("2.0\n")
		if member != "debian-binary" {
			content.Reset()
			w := tar.NewWriter(content)
			h.Check(w.WriteHeader(&tar.Header{Name: "./control", Size: int64(len(control))}))
			must(io.WriteString(w, control))
			h.Check(w.Close())
		}
		archive += fmt.Sprintf("%-16s%-12d%-6d%-6d%-8d%-10d`\n%s", member, 0, 0, 0, 644, content.Len(), content)
	}
	h.Files("/debs/lib.deb="+archive, "-/debs.zip")
	h.Check(pack.BuildDebs(h.Context(), "/debs.zip", "/debs", pack.Options{Key: &key}))
	return bytes.NewReader([]byte(h.Read("/debs.zip")))
}

func TestFreezeDebs_OnlyWithTrustedKey(t *testing.T) {
	fakehost.Run(t, func(h *fakehost.Host) {
		enabledDebian(h)
		key, next := newKey(h.T), newKey(h.T)
		h.Check(PinHostKeys("", []string{key.Public()}))
		pkg := debsPackage(h, next)
		lists := []model.KeyList{keyList(model.KeyList{}, key, nil, next)}
		must(Disable(""))
		fakehost.Equal(h, must(RelayKeys(h.Context(), Config{}, lists)), nil)
		fakehost.Equal(h, must(Enable(h.Context(), "")), nil)
		fakehost.Equal(h, h.Calls(), "Start "+HelperUnit)
		_, err := OpenOffline(Config{}).FreezeDebs(h.Context(), "run", pkg, pkg.Size(), nil)
		h.Fails(err, "accepts only debs that are signed")
		fakehost.Equal(h, must(RelayKeys(h.Context(), Config{}, lists)), nil)
		h.Prints("apt-get", "Inst lib [1] (2 localhost [amd64])")
		frozen := must(OpenOffline(Config{}).FreezeDebs(h.Context(), "run", pkg, pkg.Size(), nil))
		fakehost.Equal(h, frozen.Packages, []model.PackageChange{{Name: "lib", From: "1", To: "2", SecurityUnknown: true}})
		h.Says(h.Read(patchDir+"/current/repository/Packages"), fmt.Sprintf("SHA256: %x", sha256.Sum256([]byte(h.Read("/debs/lib.deb")))))

		must(wholeHost.Needs(h.Context(), "run"))
		h.Check(PinHostKeys("", []string{key.Public()}))
		wantPatchRefused(h, "no longer trusts")
	})
}

// wantPatchRefused checks Patch, and also Needs, which a turn calls before it stops a service.
func wantPatchRefused(h *fakehost.Host, want string) {
	_, needsErr := wholeHost.Needs(h.Context(), "run")
	_, patchErr := wholeHost.Patch(h.Context(), "run")
	for _, err := range []error{needsErr, patchErr} {
		h.Fails(err, want)
		fakehost.Equal(h, model.KindOf(err), model.Refused)
	}
}

func TestPatch_LateExclusion(t *testing.T) {
	fakehost.Run(t, func(h *fakehost.Host) {
		enabledDebian(h)
		must(wholeHost.Freeze(h.Context(), "run", model.HostRun{}))
		h.Files(system.ConfigFile + "=exclude: [lib]")
		wantPatchRefused(h, "lib was excluded")
		h.Files(system.ConfigFile)
		must(wholeHost.Needs(h.Context(), "run"))
	})
}
