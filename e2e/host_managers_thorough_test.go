//go:build thorough

package e2e

import (
	"slices"
	"strings"
	"testing"

	"github.com/theseusd/theseus/e2e/lab"
)

// The repositories are served over HTTP, so that the hosts really download.
func TestPatch_PackageManagers(t *testing.T) {
	t.Parallel()
	l := newHostLab(t, crash100)
	l.installDnf()
	l.onEach("echo 'deb [trusted=yes] http://n1:8000/apt ./' > /etc/apt/sources.list")
	l.serveRepositories()
	l.step("apt leaves out", checkAptLeavesOut)
	l.step("apt refuses", checkAptRefuses)
	l.step("apt security", checkAptSecurity)
	l.step("dnf", checkDnf)
}

// patchWithoutRepository patches the first host, and the others after the repository has gone.
func (l hostLab) patchWithoutRepository(options string) string {
	l.theseus(0, patchNow+" --hold-after 1"+options)
	l.on(l.Hosts[0], "systemctl stop repositories")
	defer l.serveRepositories()
	l.theseus(0, "system upgrade resume")
	return l.theseus(0, "system upgrade status --follow")
}

func checkAptLeavesOut(t *testing.T, l hostLab) {
	l.publish(lab.Deb{Name: "pinned", Version: "1"}, lab.Deb{Name: "gpu-driver", Version: "1"}, lab.Deb{Name: "stuck", Version: "1"})
	l.onEach(`apt-get update -qq; apt-get install -y -qq pinned gpu-driver stuck; apt-mark hold pinned
		printf '%s\n' 'exclude: ["gpu-*"]' 'before: event before' 'after: event after' > ` + hostSettings)
	l.publish(lab.Deb{Name: "pinned", Version: "2"}, lab.Deb{Name: "gpu-driver", Version: "2"}, lab.Deb{Name: "stuck", Version: "2", Depends: "nowhere"},
		lab.Deb{Name: "library", Version: "1"}, lab.Deb{Name: "notes", Version: "1.1.0", Depends: "library"})
	wantWords(t, l.patchWithoutRepository(""), "3 updates left out", "holds it with apt-mark", "excludes it in host.yaml")
	for name, version := range map[string]string{"notes": "1.1.0", "library": "1", "pinned": "1", "gpu-driver": "1", "stuck": "1"} {
		l.wantVersions(name, everywhere(version))
	}
	if before, after := l.hostsWith("before"), l.hostsWith("after"); len(before) != 3 || !slices.Equal(before, after) {
		t.Errorf("the before command ran on %q, and the after command on %q", before, after)
	}
}

func checkAptRefuses(t *testing.T, l hostLab) {
	const plan = "host patch --dry-run"
	l.publish(lab.Deb{Name: "notes", Version: "1.2.0", Depends: "gpu-driver (>= 2)"})
	wantWords(t, l.theseus(0, plan), "left out: gpu-driver, notes")
	l.publish(lab.Deb{Name: "notes", Version: "1.2.0", Depends: "library\nConflicts: stuck"})
	wantWords(t, l.theseus(6, plan), "would remove stuck")
	l.on(l.Hosts[0], "systemctl stop repositories")
	wantWords(t, l.theseus(6, plan), "refresh the package lists", "n1:8000")
	l.serveRepositories()
	l.on(l.Hosts[1], "dpkg --unpack /share/apt/library_1_all.deb")
	wantWords(t, l.theseus(6, plan), "n2: the package library is unpacked")
	wantWords(t, l.theseus(0, "host list"), "n2: the updates are unknown: the package library is unpacked")
	l.on(l.Hosts[1], "dpkg --configure -a")
	l.wantVersions("notes", everywhere("1.1.0"))
}

func checkAptSecurity(t *testing.T, l hostLab) {
	l.publish(lab.Deb{Name: "notes", Version: "1.3.0"}, lab.Deb{Name: "stuck", Version: "1"})
	wantWords(t, l.theseus(6, "host patch --security --dry-run"), "no source of apt is a security archive")
	must[string](t)(lab.Deb{Name: "library", Version: "2"}.Build(testContext(t), l.shared("security")))
	l.on(l.Hosts[0], `cd /share/security; deb=library_2_all.deb
		{ dpkg-deb --field $deb; echo "Filename: ./$deb"; echo "Size: $(stat -c %s $deb)"; echo "SHA256: $(sha256sum < $deb | cut -c -64)"; } > Packages
		printf 'Label: Debian-Security\nSuite: stable-security\nDate: %s\nSHA256:\n %s %s Packages\n' "$(date -Ru)" $(sha256sum < Packages | cut -c -64) $(stat -c %s Packages) > Release`)
	l.onEach("echo 'deb [trusted=yes] http://n1:8000/security ./' >> /etc/apt/sources.list")
	wantWords(t, l.theseus(0, patchNow+" --security"), "Patched 3 hosts: 1 security update installed")
	wantWords(t, l.theseus(0, "host patch --security --dry-run"), "nothing to do")
	l.wantVersions("library", everywhere("2"))
	l.wantVersions("notes", everywhere("1.1.0"))
}

// rpmRepository builds the rpms. The rpm kv owns the program of the service, and the update of notes has an advisory.
const rpmRepository = `build() {
	printf '%s\n' "Name: $1" "Version: $2" 'Release: 1.el9' 'Summary: for tests' 'License: none' 'AutoReqProv: no' "${4:-}" '%define __os_install_post %{nil}' \
		'%define _build_id_links none' '%description' 'for tests' '%install' "install -D ${5:-/etc/hostname} %{buildroot}$3" '%files' "$3" > /tmp/spec
	rpmbuild --quiet -bb --define '_rpmdir /share/rpms' --define '_binary_payload w0.ufdio' /tmp/spec
}
for v in 1 2; do build kv $v /opt/kv/kv '' /opt/kv/kv; build pinned $v /opt/pinned; done
build notes 1 /opt/notes; build notes 2 /opt/notes 'Requires: library'; build library 1 /opt/library
createrepo_c --quiet /share/rpms
echo '<updates><update type="security"><id>S-1</id><pkglist><collection><package name="notes" version="2" release="1.el9" epoch="0" arch="'$(uname -m)'"/></collection></pkglist></update></updates>' > /tmp/updateinfo.xml
modifyrepo_c /tmp/updateinfo.xml /share/rpms/repodata`

const dnfSetUp = dnfSettings + `
printf '[lab]\nname=lab\nbaseurl=http://n1:8000/rpms\ngpgcheck=0\nexcludepkgs=pinned-2*\n' > /etc/yum.repos.d/lab.repo
dnf --quiet --assumeyes install kv-1 notes-1 pinned-1; systemctl restart kv`

func checkDnf(t *testing.T, l hostLab) {
	l.on(l.Hosts[0], rpmRepository)
	for _, h := range l.Hosts {
		l.on(h, dnfSetUp)
		l.awaitSettled()
	}
	l.clearEvents()
	wantRPMs := func(want string) {
		t.Helper()
		for _, got := range l.onEach("rpm --query --all --queryformat '%{NAME}-%{VERSION}\n' | sort | xargs") {
			if strings.TrimSpace(got) != want {
				t.Errorf("a host has %q, want %q", got, want)
			}
		}
	}
	wantWords(t, l.theseus(0, patchNow+" --security"), "Patched 3 hosts: 2 security updates installed")
	wantRPMs("kv-1 library-1 notes-2 pinned-1")
	l.wantOut(0)
	wantWords(t, l.theseus(0, "host patch --security --dry-run"), "nothing to do")

	wantWords(t, l.patchWithoutRepository(""), "Patched 3 hosts", "1 update left out", "restarted kv", "pinned")
	wantRPMs("kv-2 library-1 notes-2 pinned-1")
	l.wantOut(3)
}
