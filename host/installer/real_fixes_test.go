package installer

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"errors"
	"fmt"
	"io"
	"strings"
	"syscall"
	"testing"

	"github.com/theseusd/theseus/host/apt"
	"github.com/theseusd/theseus/host/dnf"
	"github.com/theseusd/theseus/host/pkgmgr"
	"github.com/theseusd/theseus/host/system"
	"github.com/theseusd/theseus/internal/testrig/fakehost"
	"github.com/theseusd/theseus/model"
)

// docs returns the data of a deb. Each line of list is "FILE -> TARGET", or a changelog as "FILE ENTRY...".
// The entry "lib=2#0001" names CVE-2026-0001.
func (h *realHost) docs(list string) string {
	var data bytes.Buffer
	w := tar.NewWriter(&data)
	for line := range strings.Lines(list) {
		words := strings.Fields(line)
		header := tar.Header{Name: "." + docDir + words[0]}
		var content bytes.Buffer
		packer := gzip.NewWriter(&content)
		for _, entry := range words[1:] {
			io.WriteString(packer, strings.NewReplacer("=", " (", "#", ") stable; urgency=low\n\n  * CVE-2026-").Replace(entry)+"\n\n")
			if entry == "huge" {
				packer.Write(make([]byte, maxChangelog))
			}
		}
		h.Check(packer.Close())
		switch words[1] {
		case "->":
			header.Typeflag, header.Linkname = tar.TypeSymlink, words[2]
			content.Reset()
		case "cut":
			content.Truncate(20)
		}
		header.Size = int64(content.Len())
		h.Check(w.WriteHeader(&header))
		_, err := content.WriteTo(w)
		h.Check(errors.Join(err, w.Flush()))
	}
	h.Check(w.Close())
	return data.String()
}

func (h *realHost) wantFixes(fixes []model.Fixes, want string) {
	h.Helper()
	h.Says("<"+strings.ReplaceAll(fmt.Sprint(fixes), "CVE-2026-", "")+">", "<["+want+"]>")
}

func (h *realHost) readFixes(changes []model.PackageChange, fetch bool) []model.Fixes {
	h.Files(system.PatchDir + "/")
	fixes, err := h.patch.ReadFixes(h.Context(), changes, fetch)
	h.Check(err)
	return fixes
}

func TestRealApt_Fixes(t *testing.T) {
	type testCase struct {
		builds []build
		want   string
	}
	const log, entries = "lib/changelog.Debian.gz ", "lib=4#0004 lib=3#0003 lib=2#0002 lib=1#0001"
	const both = "{[lib] [0003 0004] }"
	lib := func(docs string, more ...build) []build {
		return append(more, build{"lib", "2", "", ""}, build{"lib", "4", inMain, "\n\n" + docs})
	}
	onRealHosts(t, apt.Manager{}, map[string]testCase{
		"plain":        {lib("lib/changelog.gz cut\n" + log + entries), both},
		"native":       {lib("lib/changelog.gz " + entries), both},
		"no ids":       {lib(log + "lib=4#none lib=2#0002"), ""},
		"other branch": {lib(log + "lib=4#0004 lib=3#0003 lib=1#0001"), both},
		"trimmed":      {lib(log + "lib=4#0004"), "{[lib] [0004] ...reach back to 2}"},
		"outdated":     {lib(log + "lib=2#0002"), "{[lib] [] ...no entry for 4}"},
		"damaged":      {lib(log + "cut"), "{[lib] [] ...damaged...}"},
		"huge":         {lib(log + "huge"), "{[lib] [] ...32 MiB}"},
		"prose":        {lib(log + "CVE-2026-0001"), "{[lib] [] ...format}"},
		"missing":      {lib(""), "{[lib] [] ...no changelog}"},
		"circle":       {lib("lib -> lib"), "{[lib] [] ...no changelog}"},
		"linked file": {lib(log+"-> ../base/changelog.gz", build{"base", "2", "", "Source: lib"},
			build{"base", "4", inMain, "Source: lib\n\nbase/changelog.gz " + entries}), "{[base lib] [0003 0004] }"},
		"source versions": {[]build{{"lib", "1:8", "", "Source: src (2)"}, {"lib", "1:9", inMain, "Source: src (4)\n\n" + log + entries}}, both},
		"rebuild": {[]build{{"lib", "4", "", ""},
			{"lib", "4+b1", inMain, "Source: lib (4)\n\nlib/changelog.Debian.all.gz lib=4+b1#0005\n" + log + entries}}, "{[lib] [0005] }"},
		"signed": {[]build{{"lib", "2", "", "Source: a-signed"}, {"lib", "4", inMain, "Source: a-signed\n\n" + log + "lib=4# lib=1#"}},
			"{[lib] [] ...signed...}"},
		"kernel": {[]build{{"meta", "6-1", "", "Source: linux-signed-amd64 (6+1)"},
			{"meta", "7-1", inMain, "Source: linux-signed-amd64 (7+1)\nDepends: linux-image-7\n\nmeta -> linux-image-7"},
			{"linux-image-7", "7-1", inMain, "Source: linux-signed-amd64 (7+1)\n\n" +
				"linux-image-7/changelog.gz linux-signed-amd64=7+1#0003 linux=6-2#0002 linux=6-1#0001"}},
			"{[linux-image-7 meta] [0002 0003] }"},
	}, func(h *realHost, c testCase) {
		h.debian(c.builds)
		for _, w := range []way{everything, fromDebs} {
			changes, _, err := h.freeze(w)
			h.Check(err)
			h.wantFixes(h.readFixes(changes, false), c.want)
			h.Files("-"+fixesFile, "-"+h.patch.Dir)
		}
		h.sh("apt-mark hold " + c.builds[0].name)
		pending, err := apt.Manager{}.Pending(h.Context(), h.config)
		h.Check(err)
		h.wantFixes(h.readFixes(pending.Packages, false), "{...[] not read yet}")
		fakehost.Equal(h.Host, pkgmgr.CVEsDue(pending.Packages), true)
		h.readFixes(pending.Packages, true)
		h.wantFixes(pkgmgr.KnownCVEs(pending.Packages), strings.Replace(c.want, "linux-image-7 ", "", 1))
		fakehost.Equal(h.Host, pkgmgr.CVEsDue(pending.Packages), false)
		h.Says(h.sh("find "+h.patch.Dir+" -name '*.deb'"), "")
	})
}

func TestRealDnf_Fixes(t *testing.T) {
	builds := update("tool", inVendor, build{"lib", "1", "", ""}, build{"lib", "1", inSecurity, ""}, build{"lib", "2", inSecurity, ""},
		build{"lib", "3", inSecurity, ""}, build{"lib", "4", inSecurity, ""})
	onRealHosts(t, dnf.Manager{}, map[string][]build{"up to a lock": builds}, func(h *realHost, builds []build) {
		h.redHat(builds)
		h.Files(locks + "=lib-0:3-1.*")
		changes, _, err := h.freeze(everything)
		h.Check(err)
		h.wantFixes(h.readFixes(changes, false), "{[lib] [0002 0003] } {[tool] [] no advisory describes the new version}")
		h.sh("touch -d 2020-01-01 " + cacheDir + "/*/repodata/*; dnf makecache --refresh")
		fakehost.Equal(h.Host, pkgmgr.ListsRefreshed(dnf.Manager{}).Year() > 2020, true)
	})
}

func TestRealApt_Mentions(t *testing.T) {
	builds := []build{{"fixed", "2", inMain, "\n\nfixed/changelog.Debian.gz fixed=2#0002 fixed=1#0001"},
		{"linked", "2", inMain, "\n\nlinked -> fixed"}, {"native", "3", inMain, "\n\nnative/changelog.gz native=3#00011"},
		{"bare", "1", inMain, ""}}
	onRealHosts(t, apt.Manager{}, map[string][]build{"installed": builds}, func(h *realHost, builds []build) {
		h.Check(syscall.Mount("tmpfs", docDir, "tmpfs", 0, ""))
		h.debian(builds)
		h.Files(docDir+"fixed/", docDir+"native/")
		h.sh("dpkg --install /var/repo/every/*.deb")
		got, err := pkgmgr.Mentions(h.Context(), apt.Manager{}, "CVE-2026-0001", []string{"fixed", "linked", "native", "bare", "../doc/fixed"})
		h.Check(err)
		fakehost.Equal(h.Host, got, []system.Mention{{Package: "fixed", Version: "2", Named: true},
			{Package: "linked", Version: "2", Named: true}, {Package: "native", Version: "3", Named: false}})
	})
}

func TestRealDnf_Mentions(t *testing.T) {
	const spec = "Name: fixed\nVersion: 2\nRelease: 1\nSummary: none\nLicense: none\nBuildArch: noarch\n%description\n%files\n" +
		"%changelog\n* Mon Jan 05 2026 Nobody\n- Fix CVE-2026-0001\n"
	onRealHosts(t, dnf.Manager{}, map[string]string{"installed": spec}, func(h *realHost, spec string) {
		h.redHat(update("bare", inVendor))
		h.Files("/var/tmp/fixed.spec=" + spec)
		h.sh("rpmbuild -bb --define '_rpmdir /var/fixed' /var/tmp/fixed.spec; rpm --install /var/fixed/*/*.rpm")
		for id, want := range map[string]bool{"CVE-2026-0001": true, "CVE-2026-0002": false} {
			got, err := pkgmgr.Mentions(h.Context(), dnf.Manager{}, id, []string{"fixed", "bare", "absent"})
			h.Check(err)
			fakehost.Equal(h.Host, got, []system.Mention{{Package: "fixed", Version: "2-1", Named: want}})
		}
	})
}
