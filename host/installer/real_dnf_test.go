package installer

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/theseusd/theseus/host/dnf"
	"github.com/theseusd/theseus/host/system"
)

const (
	inVendor    = "vendor"
	locks       = "/etc/dnf/plugins/versionlock.list"
	installOnly = "Provides: installonlypkg(kernel)"
)

// redHat installs and publishes builds. Each one in the source inSecurity has an advisory.
func (h *realHost) redHat(builds []build) {
	h.Files("/etc/rpm/macros=%_dbpath /var/lib/rpm\n%__spec_install_post %{nil}\n%__check_files %{nil}\n", "/etc/dnf/vars/releasever=9",
		"/etc/dnf/dnf.conf=[main]\npluginpath=/var/plugins\n", "/var/plugins/", "/var/log/", locks,
		"/etc/dnf/plugins/versionlock.conf=[main]\nenabled=1\nlocklist="+locks)
	script := "cp /usr/lib/python3*/*-packages/dnf-plugins/versionlock.py /var/plugins; cd /var/tmp\n" +
		"rpmbuild --quiet -bb --define '_rpmdir /var/tmp' *.spec\n"
	var advisories string
	for i, b := range append(slices.Clone(builds), build{"other", "1", "", ""}, build{"other", "1", inSecurity, ""}) {
		file, dir := b.name+"-"+b.version, "/var/repo/"+cmp.Or(b.source, "installed")+"/"
		fields, scriptlet, _ := strings.Cut(b.fields, "\n\n")
		h.Files(dir, fmt.Sprintf("/var/tmp/%s.spec=Name: %s\nVersion: %s\nRelease: 1\nSummary: none\nLicense: none\nBuildArch: noarch\n"+
			"%s\n%%description\n%%files\n%s\n", file, b.name, b.version, fields, scriptlet))
		script += "cp noarch/" + file + "-1.noarch.rpm " + dir + "\n"
		if b.source == inSecurity {
			advisories += fmt.Sprintf(`<update type="security"><id>S-%d</id>`+
				`<references><reference type="cve" id="CVE-2026-%04[1]d"/></references><pkglist><collection>`+
				`<package name=%q version=%q release="1" epoch="0" arch="noarch"/></collection></pkglist></update>`, i, b.name, b.version)
		}
	}
	for _, source := range []string{inMain, inSecurity, inVendor} {
		h.Files("/var/repo/"+source+"/", fmt.Sprintf("/etc/yum.repos.d/%s.repo=[%[1]s]\nname=none\nbaseurl=file:///var/repo/%[1]s\n", source))
		script += "createrepo_c --no-database /var/repo/" + source + "\n"
	}
	h.Files("/var/tmp/updateinfo.xml=<updates>" + advisories + "</updates>")
	h.sh(script + "modifyrepo_c updateinfo.xml /var/repo/" + inSecurity + "/repodata; rpm --install /var/repo/installed/*")
}

func repoSetting(source, line string) string {
	return "echo '" + line + "' >>/etc/yum.repos.d/" + source + ".repo;"
}

func TestRealDnf_Stories(t *testing.T) {
	lib := update("lib", inSecurity)
	renamed := []build{{"old", "1", "", ""}, {"new", "2", inMain, "Obsoletes: old < 2"}}
	const uek = "kernel-uek-core"
	kernels := []build{{uek, "8", "", installOnly}, {uek, "9", "", installOnly}, {uek, "10", "", installOnly},
		{uek, "11", inMain, installOnly}}
	signed := `gpg --batch --passphrase '' --quick-generate-key test rsa2048 sign; gpg --armor --export >/var/key
		rpmsign --define '_gpg_name test' --define '__gpg /usr/bin/gpg' --addsign /var/repo/vendor/*.rpm
		createrepo_c /var/repo/vendor; gpg --armor --detach-sign /var/repo/vendor/repodata/repomd.xml; gpgconf --kill all;` +
		repoSetting(inVendor, "gpgcheck=1\ngpgkey=file:///var/key")
	signedLists := signed + repoSetting(inVendor, "repo_gpgcheck=1") + "rpm --import /var/key;"
	onRealHosts(t, dnf.Manager{}, map[string]story{
		"lock": {builds: lib, setUp: "echo 'lib-0:1-1.*' >" + locks, want: "[] [lib]", pending: "lib 1-1 2-1 true held"},
		"lock on a series": {builds: update("lib", inMain, build{"lib", "1.1", inMain, ""}), setUp: "echo 'lib-0:1*' >" + locks,
			want: "[lib=1.1-1] []"},
		"priority": {builds: update("db", inVendor, build{"db", "1", inMain, ""}), setUp: repoSetting(inMain, "priority=10"),
			want: "[] []"},
		"renamed":           {builds: renamed, want: "[new=2-1 old=(replaced)] []", check: "! rpm -q old"},
		"renamed, excluded": {builds: renamed, config: system.Config{Exclude: []string{"old"}}, want: "[] [old]"},
		"fourth kernel":     {builds: kernels, want: "[kernel-uek-core=11-1] []", pending: "10-1 11-1"},
		"full boot":         {builds: kernels, setUp: "truncate -s 1P /boot/initramfs-10.img", want: "MiB in /boot"},
		"scriptlet": {builds: []build{{"lib", "1", "", ""}, {"lib", "2", inMain, "\n\n%posttrans -p <lua>\nerror('full')"}},
			want: "POSTTRANS...dnf reinstall lib"},
		"new key":           {builds: update("lib", inVendor), setUp: signed, want: "rpm --import", check: "! rpm -q gpg-pubkey"},
		"no key":            {builds: lib, setUp: "echo gpgcheck=1 >>/etc/dnf/dnf.conf", want: "any GPG...imports no key"},
		"known key":         {builds: update("lib", inVendor), setUp: signedLists + "dnf -y makecache", want: "[lib=2-1] []"},
		"new key for lists": {builds: update("lib", inVendor), setUp: signedLists, want: "run `dnf makecache`"},
		"no advisories":     {builds: lib, setUp: repoSetting(inSecurity, "enabled=0"), way: security, want: "has security advisories"},
		"all overtaken": {builds: update("db", inMain, lib...), way: security, meanwhile: "rpm -e lib", want: "[lib=2-1!]",
			check: "rpm -q db-1"},
		"late lock": {builds: lib, meanwhile: "dnf versionlock add lib", want: "[lib=2-1!] [lib]", check: "rpm -q lib-1"},
	}, playOnRedHat)
}

func playOnRedHat(h *realHost, s story) {
	h.redHat(s.builds)
	h.play(s)
}
