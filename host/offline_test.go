package host_test

import (
	"archive/tar"
	"bytes"
	"crypto/sha256"
	"fmt"
	"io"
	"testing"

	"github.com/theseusd/theseus/host"
	"github.com/theseusd/theseus/host/hosttest"
	hostpatch "github.com/theseusd/theseus/host/patch"
	"github.com/theseusd/theseus/host/rootcall"
	"github.com/theseusd/theseus/host/system"
	"github.com/theseusd/theseus/internal/testrig/fakehost"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/staging"
	"github.com/theseusd/theseus/staging/pack"
)

func TestStatus_WarnsOfBadHostKeys(t *testing.T) {
	t.Parallel()
	f := installed(t)
	hosttest.Must(hostpatch.Enable(t.Context(), f.root))
	warnings := func() []string { return hosttest.Must(f.system().Status(t.Context())).Warnings }
	withoutKeys := warnings()
	f.check(hostpatch.PinHostKeys(f.root, []string{f.key.Public()}))
	if got := append(withoutKeys, warnings()...); len(got) > 0 {
		t.Errorf("without keys, or with good ones: %q", got)
	}
	f.write(f.root+hostpatch.HostKeysFile, "not a key\n")
	f.wantText(fmt.Sprint(warnings()), "revocations do not apply", hostpatch.HostKeysFile, "host enable --trusted-key")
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
			hosttest.Must(io.WriteString(w, control))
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
		hosttest.EnabledDebian(h)
		key, next := hosttest.NewKey(h.T), hosttest.NewKey(h.T)
		h.Check(hostpatch.PinHostKeys("", []string{key.Public()}))
		pkg := debsPackage(h, next)
		lists := []model.KeyList{hosttest.KeyList(model.KeyList{}, key, nil, next)}
		_, err := rootcall.Open(host.Config{}).FreezeDebs(h.Context(), "run", nil, pkg, pkg.Size(), nil)
		h.Fails(err, "accepts only debs that are signed")

		hosttest.Must(hostpatch.Disable("")) // its keys still sign the root helper, so it follows the lists
		fakehost.Equal(h, hosttest.Must(rootcall.Open(host.Config{}).RelayKeys(h.Context(), lists)), nil)
		fakehost.Equal(h, hosttest.Must(hostpatch.Enable(h.Context(), "")), nil)
		fakehost.Equal(h, h.Calls(), "Start "+host.HelperUnit)
		h.Check(hostpatch.SetUndo("", false))
		h.Prints("apt-get", "Inst lib [1] (2 localhost [amd64])")
		frozen := hosttest.Must(rootcall.Open(host.Config{}).FreezeDebs(h.Context(), "run", nil, pkg, pkg.Size(), nil))
		fakehost.Equal(h, frozen.Packages, []model.PackageChange{{Name: "lib", From: "1", To: "2", SecurityUnknown: true}})
		h.Says(h.Read(system.PatchDir+"/current/repository/Packages"), fmt.Sprintf("SHA256: %x", sha256.Sum256([]byte(h.Read("/debs/lib.deb")))))

		hosttest.Must(hostpatch.OpenLocal(host.Config{}).Needs(h.Context(), "run"))
		h.Check(hostpatch.PinHostKeys("", []string{key.Public()}))
		wantPatchRefused(h, "no longer trusts")
	})
}

// wantPatchRefused checks Patch, and also Needs, which a turn calls before it stops a service.
func wantPatchRefused(h *fakehost.Host, want string) {
	_, needsErr := hostpatch.OpenLocal(host.Config{}).Needs(h.Context(), "run")
	_, patchErr := hostpatch.OpenLocal(host.Config{}).Patch(h.Context(), "run")
	for _, err := range []error{needsErr, patchErr} {
		h.Fails(err, want)
		fakehost.Equal(h, model.KindOf(err), model.Refused)
	}
}

func TestPatch_LateExclusion(t *testing.T) {
	fakehost.Run(t, func(h *fakehost.Host) {
		hosttest.EnabledDebian(h)
		hosttest.Must(hostpatch.OpenLocal(host.Config{}).Freeze(h.Context(), "run", nil, model.HostRun{}))
		h.Files(system.ConfigFile + "=exclude: [lib]")
		n := hosttest.Must(hostpatch.OpenLocal(host.Config{}).Needs(h.Context(), "run"))
		h.Says(fmt.Sprint(n.Pending, n.Blocked, n.Warnings), "false [lib] [the update of lib is left out...excluded")
		h.Files(system.ConfigFile)
		fakehost.Equal(h, hosttest.Must(hostpatch.OpenLocal(host.Config{}).Needs(h.Context(), "run")).Pending, true)
	})
}
