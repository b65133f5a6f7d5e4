//go:build thorough

package installer

import (
	"testing"

	"github.com/theseusd/theseus/host/dnf"
	"github.com/theseusd/theseus/host/system"
	"github.com/theseusd/theseus/host/undo"
)

func TestRealDnf_HostChanges(t *testing.T) {
	builds := []build{{"app", "1", "", ""}, {"app", "2", inMain, "Requires: new"}, {"new", "1", inMain, ""},
		{"old", "1", "", ""}, {"heir", "2", inVendor, "Obsoletes: old < 2"}}
	const withoutApp = "app:1 heir:2 other:1"
	onRealHosts(t, dnf.Manager{}, map[string]wait{
		"moved mirror": {meanwhile: "cp -a /var/repo /var/mirror; sed -i s,/repo/,/mirror/, /etc/yum.repos.d/*",
			installed: "app:2 heir:2 new:1 other:1"},
		"removed source": {meanwhile: repoSetting(inMain, "enabled=0"), installed: withoutApp, blocked: "app"},
		"exclusions": {meanwhile: repoSetting(inMain, "exclude=app") + "echo 'exclude: [old]' >/etc/host.yaml",
			installed: "app:1 old:1 other:1", blocked: "app old"},
		"new one withheld": {withheld: "new", installed: withoutApp, blocked: "app"},
	}, func(h *realHost, c wait) {
		h.redHat(builds)
		h.wait(c)
	})
}

func TestRealDnf_OtherRelease(t *testing.T) {
	const next = `echo PLATFORM_ID=platform:el9 >>/etc/os-release; cd /var/tmp
		sed 's/Release: 1/Release: 1.el10/' lib-2.spec >next.spec; rpmbuild --quiet -bb --define '_rpmdir /var/repo/vendor' next.spec
		createrepo_c /var/repo/vendor`
	onRealHosts(t, dnf.Manager{}, map[string]story{
		"own update": {builds: update("lib", inMain), setUp: next, want: "[lib=2-1] []", pending: "map[lib:{lib 2-1}] [{" + inSecurity},
		"left out": {builds: update("lib", inMain), setUp: repoSetting(inMain, "enabled=0") + next, want: "[] [lib]",
			pending: "another release"},
	}, playOnRedHat)
}

// The scriptlet of a package that stays has added an account to a file of the package setup.
func TestRealDnfUndo_Accounts(t *testing.T) {
	const base = `pkg setup $v 'file /etc/app/passwd root "%config(noreplace)"'; pkg dbus-broker $v; pkg zoo $v; `
	story := undoStory{config: system.Config{UndoExclude: []string{"app"}}, old: "v=1; " + base + "pkg app 1",
		next:  "v=2; " + base + `pkg app 2 'field "Requires(pre): setup"; section pre "echo app >>/etc/app/passwd"'`,
		stays: "[dbus-broker setup] glibc", want: "[zoo=1-1] [app dbus-broker setup]",
		check: "grep -x app /etc/app/passwd"}
	earlier := story // release 1.7 has recorded these packages as ones that go back
	earlier.meanwhile = `record=` + undo.KeptDir + undo.KeptRecord + `
		grep -q '"stays": *"glibc' $record; sed -i 's/"stays": *"glibc[^"]*"/"secured":true/g' $record`
	onRealHosts(t, dnf.Manager{}, map[string]undoStory{"now": story, "earlier release": earlier}, (*realHost).playRPMUndo)
}

func TestRealDnf_BarsOtherUpdaters(t *testing.T) {
	const automatic = `printf '%s\n' '[commands]' apply_updates=yes network_online_timeout=0 '[base]' best=0 \
			'[emitters]' emit_via=stdio >/var/auto.conf
		/usr/bin/python3 -c 'import dnf.automatic.main as m; exit(m.main(["/var/auto.conf"]))'`
	onRealHosts(t, dnf.Manager{}, map[string]string{"one version": "2-1"}, func(h *realHost, version string) {
		h.redHat(withheldBuilds("Requires: lib >= 2"))
		h.bar(version, automatic, dnf.SetBars)
		h.Check(dnf.SetBars(nil))
		h.sh("test ! -e /var/plugins/theseus_withheld.py")
	})
}
