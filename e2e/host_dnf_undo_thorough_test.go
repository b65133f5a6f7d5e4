//go:build thorough

package e2e

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/theseusd/theseus/e2e/lab"
	"github.com/theseusd/theseus/model"
)

// dnfDownload fetches Debian's dnf and the tools for rpms, with the dependencies that a host lacks.
const dnfDownload = `mkdir -p tools/partial
apt-get install --quiet --yes --download-only --no-install-recommends -o Dir::State::status="$ROOT/var/lib/dpkg/status" -o Dir::Cache::archives="$PWD/tools" \
	-o Debug::NoLocking=true -o APT::Sandbox::User=root dnf dnf-plugins-core createrepo-c rpm file`

const hostSettings = "/etc/theseus/host.yaml"

// aptEnv returns the environment in which this machine downloads packages for the hosts.
func (l hostLab) aptEnv() []string {
	ctx := testContext(l.t)
	return must[[]string](l.t)(lab.AptEnv(ctx, must[string](l.t)(builder.HostRoot(ctx))))
}

func (l hostLab) installDnf() {
	ctx := testContext(l.t)
	must[string](l.t)(lab.Output(ctx, l.Shared, l.aptEnv(), "sh", "-ec", dnfDownload))
	check(l.t, l.Each(ctx, "apt-get install -y -qq -o Dpkg::Options::=--force-unsafe-io /share/tools/*.deb"))
}

func (l hostLab) serveRepositories() {
	l.on(l.Hosts[0], "systemd-run --collect --unit repositories python3 -m http.server --directory /share 8000")
	l.await("the repositories", func() (bool, error) {
		_, err := l.Hosts[0].Run(testContext(l.t), `python3 -c 'import urllib.request as r; r.urlopen("http://127.0.0.1:8000")'`)
		return err == nil, err
	})
}

// rpmTools are shell functions that add to the repository. `part NAME RELEASE [TEXT]` builds an rpm with the file /opt/parts/NAME.
// `kv RELEASE [FAULT] [SCRIPTLET]` builds one that owns the program of the service.
const rpmTools = `build() {
	printf '%s\n' "Name: $1" 'Version: 1.0.0' "Release: $2" 'Summary: for tests' 'License: none' 'AutoReqProv: no' "${5:-}" \
		'%define __spec_install_post %{nil}' '%define _build_id_links none' '%description' 'for tests' \
		'%install' "mkdir -p %{buildroot}$3; cd %{buildroot}$3; $4" "${6:-}" '%files' "$3/*" > /tmp/spec
	rpmbuild --quiet -bb --define '_rpmdir /share/rpms' --define '_binary_payload w0.ufdio' /tmp/spec
}
part() { build $1 $2 /opt/parts "echo ${3:-good} > $1"; }
kv() { build kv $1 /opt/kv "cp /opt/kv/kv .; printf '1.0.0 ${2:-}' > release" 'Provides: /bin/sh' "%post
PATH=\$PATH:/usr/local/bin; gate post; ${3:-}"; }
parts() { for n in 0 1 2 3 4 5 6 7 8 9; do part part$n $1; done; }
`

const dnfSettings = `mkdir -p /etc/rpm /etc/dnf/vars /etc/yum.repos.d
echo '%_dbpath /var/lib/rpm' > /etc/rpm/macros; echo 9 > /etc/dnf/vars/releasever; printf '[main]\nenabled=0\n' > /etc/dnf/plugins/local.conf
echo 'package-manager: dnf' > ` + hostSettings + "\n"

// newDnfLab returns hosts under a client that have release 1 of the rpms of kv and of ten parts, and keep their old versions.
func newDnfLab(t *testing.T) hostLab {
	l := newHostLab(t, v100)
	l.installDnf()
	l.serveRepositories()
	l.onEach(dnfSettings)
	l.publishRPMs("kv 1; parts 1")
	for _, h := range l.Hosts {
		l.on(h, `printf '[lab]\nname=lab\nbaseurl=http://n1:8000/rpms\ngpgcheck=0\n' > /etc/yum.repos.d/lab.repo
			rpm --install /share/rpms/*/*.rpm; systemctl restart kv; theseus host enable --undo`)
		l.awaitSettled()
	}
	l.clearEvents()
	underLoad(t, l.kv)
	return l
}

func (l hostLab) publishRPMs(script string) {
	l.t.Helper()
	l.on(l.Hosts[0], rpmTools+script+"\ncreaterepo_c --quiet --no-database /share/rpms")
}

// wantReleases checks that every host has only this release of the rpms, but for some exceptions such as "kv-1", and intact files.
func (l hostLab) wantReleases(release int, exceptions string) {
	l.t.Helper()
	script := fmt.Sprintf(`rpm --query --all --queryformat '%%{NAME}-%%{RELEASE}\n' | grep -v -- '-%d$' | sort | xargs; rpm --verify --all`, release)
	for i, got := range l.onEach(script) {
		if strings.TrimSpace(got) != exceptions {
			l.t.Errorf("beside release %d, %s has %q, want %q", release, l.Hosts[i].Name, got, exceptions)
		}
	}
}

// The bad rpm closes the gate, so the power fails in its undo, while rpm has both versions installed.
func TestHosts_UndoWithDnf(t *testing.T) {
	t.Parallel()
	l := newDnfLab(t)
	l.publishRPMs("kv 2 exits 'touch /share/gate-post'; parts 2")
	wait := l.begin(l.Hosts[0], strings.Fields(patchNow+" --first n2 -o table")...)
	ended := func() bool {
		runs, _ := askHosts[struct{ Params lab.Status }](l, lab.StatusPath) // the run may not have begun
		return runs.Params.Status == "failed"
	}
	l.await("the undo", func() (bool, error) {
		time.Sleep(4 * lab.LookEvery) // the hosts need the CPU
		return len(l.hostsWith("at-post")) > 0 || ended(), nil
	})
	first := l.host("n2")
	l.on(first, "rpm --query kv-1.0.0-1 kv-1.0.0-2; rm /share/rpms/*/kv-1.0.0-1.*")
	check(t, first.PowerOff(testContext(t)))
	check(t, l.OpenGate("post"))
	check(t, first.PowerOn(testContext(t)))
	wantWords(t, wait(7), "The update of kv ", "and was undone")
	l.wantUndo(model.Undone)
	l.wantWithheld("kv")

	l.on(l.Hosts[0], "theseus run resume")
	wantWords(t, l.theseus(0, "run show --follow"), "1 update left out", "withheld")
	l.wantReleases(2, "kv-1")
	l.awaitSettled()
}
