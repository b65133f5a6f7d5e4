package installer

import (
	"archive/tar"
	"bytes"
	"cmp"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"maps"
	"path"
	"slices"
	"strings"
	"testing"

	"github.com/theseusd/theseus/host/apt"
	"github.com/theseusd/theseus/host/kernel"
	"github.com/theseusd/theseus/host/pkgmgr"
	"github.com/theseusd/theseus/host/system"
	"github.com/theseusd/theseus/internal/testrig/fakehost"
	"github.com/theseusd/theseus/model"
)

const (
	inMain      = "bookworm"
	inSecurity  = "bookworm-security"
	inBackports = "bookworm-backports"
)

func (b build) control() string {
	name, arch, _ := strings.Cut(b.name, ":")
	fields, _, _ := strings.Cut(b.fields, "\n\n")
	const form = "Package: %s\nVersion: %s\nArchitecture: %s\nMaintainer: none\nDescription: none\n%s"
	return strings.TrimSpace(fmt.Sprintf(form, name, b.version, cmp.Or(arch, "all"), fields)) + "\n"
}

func (h *realHost) deb(b build) string {
	var control bytes.Buffer
	w := tar.NewWriter(&control)
	h.Check(w.WriteHeader(&tar.Header{Name: "./control", Mode: 0o644, Size: int64(len(b.control()))}))
	_, err := io.WriteString(w, b.control())
	h.Check(errors.Join(err, w.Close()))
	_, docs, _ := strings.Cut(b.fields, "\n\n")
	archive := "!<arch>\n"
	for _, m := range [][2]string{{"debian-binary", "2.0\n"}, {"control.tar", control.String()}, {"data.tar", h.docs(docs)}} {
		archive += fmt.Sprintf("%-16s%-12d%-6d%-6d%-8d%-10d`\n%s", m[0], 0, 0, 0, 644, len(m[1]), m[1])
	}
	return archive
}

// debian installs and publishes builds. The suite "every" has all that are published, and is not among the sources.
func (h *realHost) debian(builds []build) {
	h.Files(apt.DpkgStatus, "/var/lib/dpkg/updates/", "/var/lib/dpkg/info/format=1", listsDir+"/partial/", "/var/cache/apt/archives/partial/",
		"/var/log/apt/", "/etc/apt/preferences.d/", "/etc/apt/sources.list.d/",
		`/etc/apt/apt.conf.d/test=APT::Sandbox::User "root"; Acquire::Retries "0"; Acquire::Languages "none"; DPkg::Use-Pty "0";
		APT::Cache-Start "200000"; APT::Architectures { "s390x"; };`)
	indexes := map[string]string{}
	for _, b := range append(slices.Clone(builds), build{"other", "1", inMain, ""}, build{"other", "1", inSecurity, ""}) {
		if b.source == "" {
			h.appendTo(apt.DpkgStatus, b.control()+"Status: install ok installed\n")
			h.Files("/var/lib/dpkg/info/" + system.BareName(b.name) + ".list")
			continue
		}
		content, file := h.deb(b), system.BareName(b.name)+"_"+b.version+".deb"
		for _, suite := range []string{b.source, "every"} {
			h.Files("/var/repo/" + suite + "/" + file + "=" + content)
			indexes[suite] += fmt.Sprintf("%sFilename: ./%s\nSize: %d\nSHA256: %x\n\n",
				b.control(), file, len(content), sha256.Sum256([]byte(content)))
		}
	}
	// apt trusts its cache while this file keeps its size and its time in whole seconds. A test can install
	// a version of the same length within that second.
	h.sh("touch -d '1 minute ago' " + apt.DpkgStatus)
	for _, suite := range slices.Sorted(maps.Keys(indexes)) {
		dir, index := "/var/repo/"+suite, indexes[suite]
		h.Files(dir + "/Packages=" + index)
		if suite != "every" {
			h.appendTo(dir+"/Release", fmt.Sprintf("Origin: Debian\nSuite: %s\nCodename: %[1]s\nDate: Mon, 01 Jan 2024 00:00:00 UTC\n"+
				"NotAutomatic: %v\nSHA256:\n %x %d Packages", suite, suite == inBackports, sha256.Sum256([]byte(index)), len(index)))
			h.appendTo("/etc/apt/sources.list", "deb [trusted=yes] copy:"+dir+" ./")
		}
	}
}

func pinCommand(name, pin string, priority int) string {
	return fmt.Sprintf(`printf 'Package: %s\nPin: %s\nPin-Priority: %d\n\n' >>/etc/apt/preferences.d/pins;`, name, pin, priority)
}

const setDefaultRelease = `echo 'APT::Default-Release "bookworm";' >/etc/apt/apt.conf.d/release;`

// update returns version 1 of a package as installed, and version 2 in source.
func update(name, source string, more ...build) []build {
	return append(more, build{name, "1", "", ""}, build{name, "2", source, ""})
}

func TestRealApt_Stories(t *testing.T) {
	lib := update("lib", inSecurity)
	nginx := update("lib", inMain, update("common", inSecurity,
		build{"nginx", "1", "", "Depends: common (= 1)"}, build{"nginx", "2", inSecurity, "Depends: common (= 2)"})...)
	renamed := update("lib", inSecurity, build{"app", "1", "", "Depends: old"}, build{"old", "1", "", ""},
		build{"app", "2", inMain, "Depends: new"}, build{"new", "2", inMain, "Conflicts: old\nReplaces: old"})
	needy := update("lib", inMain, build{"app", "1", "", ""}, build{"app", "2", inMain, "Depends: new"}, build{"new", "1", inMain, ""})
	kernels := update("lib", inMain, build{"unneeded", "1", "", ""})
	for _, n := range "12345" {
		kernels = append(kernels, build{"linux-image-1.0.0-" + string(n) + "-amd64", "1." + string(n), "", ""})
	}
	const halted = "Phased-Update-Percentage: 0"
	belowHalted := update("common", inSecurity, build{"common", "3", inMain, halted}, build{"lib", "1", "", "Depends: common (= 1)"},
		build{"lib", "2", inSecurity, "Depends: common (= 2)"}, build{"lib", "3", inMain, "Depends: common (= 3)\n" + halted})
	const autoKernels = `echo 'APT::VersionedKernelPackages { "linux-.*"; };' >/etc/apt/apt.conf.d/kernels
		apt-mark auto unneeded 'linux-image-.*'; touch /boot/vmlinuz-1.0.0-1-amd64
		mkdir /etc/default; echo GRUB_DEFAULT=gnulinux-1.0.0-1-amd64-advanced >/etc/default/grub`
	const takenOver = autoKernels + `; cd /etc/apt/apt.conf.d
		echo 'APT::Periodic::Unattended-Upgrade "1";' >20auto; echo 'APT::Periodic::Unattended-Upgrade "0";' >zz-theseus-take-over
		touch /var/lib/dpkg/info/unattended-upgrades.md5sums;`
	const kernelsLeft = `dpkg -s unneeded; test "$(dpkg-query -W 'linux-*' | cut -d - -f 4 | xargs)" = `
	onRealHosts(t, apt.Manager{}, map[string]story{
		"hidden fix": {builds: update("lib", inSecurity, build{"lib", "3", inMain, ""}), way: security, want: "[lib=3!] []"},
		"phased": {builds: update("db", inMain, build{"lib", "1", "", ""}, build{"lib", "2", inMain, halted}), want: "[db=2] []",
			pending: "lib 1 2 false phased"},
		"phased, named":    {builds: []build{{"lib", "1", "", ""}, {"lib", "2", inMain, halted}}, only: "lib", want: "[] [lib]"},
		"halted":           {builds: belowHalted, want: "[common=2! lib=2!] []"},
		"halted, security": {builds: belowHalted, way: security, want: "[common=2! lib=2!] []"},
		"halted, excluded": {builds: belowHalted, config: system.Config{Exclude: []string{"lib"}}, want: "[] [common lib]"},
		"default release": {builds: update("lib", inSecurity, build{"lib", "1", inMain, ""}), setUp: setDefaultRelease, way: security,
			want: "[] [lib]", pending: "lib 1 2 true ruled out by a pin"},
		"no security source": {builds: lib, setUp: "sed -i /security/d /etc/apt/sources.list", way: security,
			want: "no source of apt is a security archive,", pending: "[] no source of apt"},
		"stale security source": {builds: lib, setUp: "sed -i s/bookworm/trixie/ /etc/os-release", way: security, want: "archive for trixie"},
		"hold": {builds: nginx, setUp: "apt-mark hold nginx", want: "[lib=2] [common nginx]",
			pending: "true kept back...true held"},
		"hold, offline": {builds: nginx, setUp: "apt-mark hold nginx", way: fromDebs, want: "[lib=2?] [common nginx]"},
		"hold defeats resolver": {builds: append(slices.Clone(nginx), build{"x", "1", "", ""}, build{"x", "2", inMain, "Breaks: common (<< 2)"},
			build{"y", "1", "", "Depends: x (= 1)"}, build{"y", "2", inMain, "Depends: x (= 2)"}),
			setUp: "apt-mark hold nginx", want: "[lib=2] [common nginx x y]"},
		"exclusion":           {builds: nginx, config: system.Config{Exclude: []string{"ng*"}}, want: "[lib=2] [common nginx]"},
		"excluded dependency": {builds: needy, config: system.Config{Exclude: []string{"new"}}, want: "[lib=2] [app]"},
		"one source": {builds: update("db", inMain, build{"libdb", "1", "", "Source: db"}, build{"libdb", "2", inMain, "Source: db"}),
			config: system.Config{Exclude: []string{"db"}}, want: "[libdb=2] [db]"},
		"downgrade": {builds: update("lib", inMain, build{"db", "2", "", ""}, build{"db", "1", inMain, ""}),
			setUp: pinCommand("db", "version 1", 1001), want: "[lib=2] [db]", pending: "asks for a downgrade"},
		"other architecture": {builds: update("lib:s390x", inSecurity, update("db:s390x", inMain)...), setUp: "dpkg --add-architecture s390x",
			config: system.Config{Exclude: []string{"db"}}, want: "[lib:s390x=2!] [db:s390x]"},
		"marks": {builds: needy, setUp: "apt-mark auto lib", want: "[app=2 lib=2 new=1]",
			check: `test "$(apt-mark showauto | xargs)" = "lib new"`},
		"private log": {builds: lib, config: system.Config{After: "test $(umask) = 0022"}, want: "[lib=2!]",
			check: "test $(stat -c %a /var/patch/install.log) = 600"},
		"renamed":           {builds: renamed, want: "the update of app would remove old...`apt-get install app`"},
		"renamed, excluded": {builds: renamed, config: system.Config{Exclude: []string{"app"}}, want: "[lib=2!] [app]"},
		"renamed, security": {builds: renamed, way: security, want: "[lib=2!] []"},
		"new origin": {builds: lib, setUp: "apt-get update; sed -i 's/Debian/New/; s/Mon, 01/Tue, 02/' /var/repo/*/Release",
			want: "--allow-releaseinfo-change"},
		"mirror away": {builds: lib, setUp: "echo 'deb http://127.0.11.1:9 ./' >>/etc/apt/sources.list", want: "may be temporary"},
		"late work by hand": {builds: needy, meanwhile: "apt-get -y install lib; apt-mark hold lib; rm -r /var/repo",
			want: "[app=2 lib=2 new=1]"},
		"power cut": {builds: nginx, meanwhile: "dpkg --unpack /var/repo/every/nginx_2.deb; cd /var/patch; touch attempt.1 attempt.2",
			want: "[common=2! lib=2 nginx=2!]", check: "apt-get check; dpkg -s nginx | grep 'ok installed'"},
		"missing deb":      {builds: needy, setUp: "rm /var/repo/every/new*", way: fromDebs, want: "Depends: new...add the missing debs"},
		"older debs":       {builds: []build{{"lib", "2", "", ""}, {"lib", "1", inMain, ""}}, way: fromDebs, want: "older...lib 1 against 2"},
		"installed debs":   {builds: []build{{"lib", "2", "", ""}, {"lib", "2", inMain, ""}}, way: fromDebs, want: "[] []"},
		"next release":     {builds: []build{{"lib", "1", "", ""}, {"lib", "2+deb13u1", inMain, ""}}, way: fromDebs, want: "is for release 13"},
		"two releases":     {builds: update("lib", inMain, build{"lib", "3+deb13u1", inMain, ""}), way: fromDebs, want: "[lib=2?] []"},
		"foreign debs":     {builds: []build{{"lib:i386", "1", "", ""}, {"lib:s390x", "2", inMain, ""}}, way: fromDebs, want: "is for s390x"},
		"old kernels stay": {builds: kernels, setUp: autoKernels, want: "[lib=2]", check: kernelsLeft + "'1 2 3 4 5'"},
		"taken over":       {builds: kernels, setUp: takenOver, want: "[lib=2]", check: kernelsLeft + "'1 4 5'"},
		"taken over, host.yaml keeps them": {builds: kernels, setUp: takenOver, config: system.Config{KeepOldKernels: true},
			want: "[lib=2]", check: kernelsLeft + "'1 2 3 4 5'"},
		"taken over, was off": {builds: kernels, setUp: takenOver + "mv 20auto 20auto.bak",
			want: "[lib=2]", check: kernelsLeft + "'1 2 3 4 5'"},
		"taken over, kept them": {builds: kernels, setUp: takenOver + `echo 'Unattended-Upgrade::Remove-Unused-Kernel-Packages "no";' >50own`,
			want: "[lib=2]", check: kernelsLeft + "'1 2 3 4 5'"},
		"old kernels go": {builds: kernels, setUp: autoKernels, config: system.Config{RemoveOldKernels: true, Exclude: []string{"*-2-amd64"}},
			want: "[lib=2]", check: kernelsLeft + "'1 2 4 5'"},
	}, playOnDebian)
}

func TestRealApt_Warnings(t *testing.T) {
	const blacklist = `echo 'Unattended-Upgrade::Package-Blacklist { "lib"; "db$"; };' >/etc/apt/apt.conf;`
	onRealHosts(t, apt.Manager{}, map[string]story{
		"blacklist":       {setUp: blacklist, want: "Package-Blacklist...would update libc6:"},
		"held too":        {setUp: blacklist + "apt-mark hold libc6"},
		"default release": {setUp: setDefaultRelease, want: "/^bookworm(|-security|-updates)$/"},
	}, func(h *realHost, s story) {
		h.debian(update("libc6", inMain, update("dbus", inMain)...))
		h.sh(s.setUp)
		h.Says(strings.Join(apt.PatchWarnings(h.Context(), apt.Manager{}, system.Config{}), "\n"), s.want)
	})
}

func TestRealApt_Microcode(t *testing.T) {
	onRealHosts(t, apt.Manager{}, map[string]model.Need{"intel-microcode": model.NeedYes, "lib": model.NeedNo}, func(h *realHost, want model.Need) {
		h.debian(update(path.Base(h.Name()), inMain))
		changes, _, err := h.freeze(everything)
		h.Check(err)
		h.installExactly(changes)
		got, _ := apt.Manager{}.WantsReboot(h.Context())
		fakehost.Equal(h.Host, got, want)
		fakehost.Equal(h.Host, kernel.RebootFor(changes) != "", want == model.NeedYes)
	})
}

func TestRealApt_LocalArchive(t *testing.T) {
	onRealHosts(t, apt.Manager{}, map[string]string{"plain": "2", "escaped": "1:2+b1~a"}, func(h *realHost, version string) {
		h.debian([]build{{"lib", "1", "", ""}, {"lib", version, inMain, ""}})
		h.sh("sed -i s/copy:/file:/ /etc/apt/sources.list")
		changes, _, err := h.freeze(everything)
		h.Check(err)
		h.sh("cd " + h.patch.Dir + "; mv debs/*.deb .; for f in /var/repo/*/*.deb; do echo >> $f; done")
		h.Fails(apt.CopyLocalDebs(h.Context(), h.patch), "differs from its entry")
		h.sh("cd " + h.patch.Dir + "; mv *.deb debs; rm /var/repo/*/*.deb")
		fakehost.Equal(h.Host, h.installExactly(changes)["lib"], version)
	})
}

func TestRealApt_MissingRecommendation(t *testing.T) {
	kernel := []build{{"meta", "1", "", ""}, {"meta", "2", inSecurity, "Depends: image"}, {"image", "2", inMain, "Recommends: firmware"}}
	whole := append(slices.Clone(kernel), build{"firmware", "1", inMain, ""})
	onRealHosts(t, apt.Manager{}, map[string]story{
		"offline":   {builds: kernel, way: fromDebs, want: "[image=2? meta=2?] []"},
		"security":  {builds: kernel, way: security, want: "[image=2 meta=2!] []"},
		"excluded":  {builds: whole, config: system.Config{Exclude: []string{"firmware"}}, want: "[image=2 meta=2!] []"},
		"available": {builds: whole, want: "[firmware=1 image=2 meta=2!] []"},
	}, playOnDebian)
}

func TestRealApt_PhasedUpdates(t *testing.T) {
	var builds []build
	for i := range 12 {
		name := fmt.Sprint("lib", i)
		builds = append(builds, build{name, "1", "", ""}, build{name, "2", inMain, "Phased-Update-Percentage: 50"})
	}
	onRealHosts(t, apt.Manager{}, map[string][]build{"two machine IDs": builds}, func(h *realHost, builds []build) {
		h.debian(builds)
		h.Files("/etc/machine-id=" + strings.Repeat("a", 32))
		staging, _, err := h.freeze(everything)
		h.Check(err)
		if len(staging) == 0 || len(staging) == len(builds)/2 {
			h.Fatalf("apt has not phased the updates: it takes %v", describe(staging))
		}
		h.Files("/etc/machine-id=" + strings.Repeat("b", 32))
		production, _, err := h.freeze(everything)
		h.Check(err)
		fakehost.Equal(h.Host, production, staging)
		pending, err := apt.Manager{}.Pending(h.Context(), h.config)
		h.Check(err)
		fakehost.Equal(h.Host, slices.DeleteFunc(pending.Packages, func(one model.PackageChange) bool { return one.LeftOut != "" }), staging)
		h.installExactly(production)
	})
}

func TestRealApt_Refresh(t *testing.T) {
	type testCase struct {
		setUp, failure string
		updates        int
		fresh          bool
	}
	// This hook runs while the refresh holds its lock.
	const operator = `echo 'APT::Update::Pre-Invoke { "rm /etc/apt/apt.conf.d/hook; apt-get update"; };' >/etc/apt/apt.conf.d/hook`
	onRealHosts(t, apt.Manager{}, map[string]testCase{
		"first":         {updates: 1, fresh: true},
		"again":         {setUp: "apt-get update", updates: 1, fresh: true},
		"file source":   {setUp: "sed -i s/copy:/file:/ /etc/apt/sources.list; apt-get update", updates: 1, fresh: true},
		"broken source": {setUp: "rm -r /var/repo/bookworm", failure: "refresh the package lists", updates: 1},
		"no sources":    {setUp: "rm /etc/apt/sources.list", failure: "refresh: false"},
		"operator":      {setUp: operator, updates: 1},
	}, func(h *realHost, c testCase) {
		h.debian(update("lib", inSecurity))
		h.Files(system.PatchDir + "/")
		h.sh("touch -d 2020-06-01 /var/repo/*/Release\n" + c.setUp)
		h.Check(pkgmgr.RefreshLists(h.Context(), apt.Manager{}))
		h.Says(pkgmgr.LastRefreshes().Error, c.failure)
		pending, _ := apt.Manager{}.Pending(h.Context(), h.config)
		fakehost.Equal(h.Host, len(pending.Packages), c.updates)
		fakehost.Equal(h.Host, pkgmgr.ListsRefreshed(apt.Manager{}).Year() > 2020, c.fresh)
		fakehost.Equal(h.Host, pkgmgr.ListsRefreshed(apt.Manager{}).IsZero(), c.updates == 0)
		h.sh("test ! -e /var/lib/apt/theseus-refresh")
	})
}

func playOnDebian(h *realHost, s story) {
	h.debian(s.builds)
	h.play(s)
}
