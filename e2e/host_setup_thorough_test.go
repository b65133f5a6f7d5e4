//go:build thorough

package e2e

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/theseusd/theseus/e2e/lab"
	"github.com/theseusd/theseus/internal/testrig/needs"
	"github.com/theseusd/theseus/model"
)

// offerIdler offers the package idler in the version $V. Its update restarts its unit.
const offerIdler = `mkdir -p /srv/idler/DEBIAN /srv/repo; cd /srv
printf 'Package: idler\nVersion: %s\nArchitecture: all\nMaintainer: none\nDescription: a test\n' $V > idler/DEBIAN/control
printf '#!/bin/sh\nsystemctl restart idler\n' > idler/DEBIAN/postinst; chmod 755 idler/DEBIAN idler/DEBIAN/postinst
dpkg-deb -b idler repo/idler.deb; cd repo; apt-ftparchive packages . > Packages; apt-ftparchive release . > ../Release; mv ../Release .
rm -f /etc/apt/sources.list.d/*; echo 'deb [trusted=yes] copy:/srv/repo ./' > /etc/apt/sources.list; apt-get update -qq
`

const installIdler = `cp /bin/sleep /usr/bin/idler
printf '[Service]\nExecStart=/usr/bin/idler infinity\n[Install]\nWantedBy=multi-user.target\n' > /etc/systemd/system/idler.service
systemctl enable --quiet idler; dpkg -i /srv/repo/idler.deb
echo 'Unattended-Upgrade::Origins-Pattern { "site=*"; }; Unattended-Upgrade::OnlyOnACPower "false";
Unattended-Upgrade::Skip-Updates-On-Metered-Connections "false";' > /etc/apt/apt.conf.d/99everything
printf 'name: idler\nunit: idler.service\nhealthy: "true"\n' > /root/idler.yaml; theseus service register /root/idler.yaml --yes
`

func (l hostLab) awaitCalls(keys ...string) []model.OperatorCall {
	l.t.Helper()
	return awaitAnswer(l, "/api/v3/hosts/status", func(p model.Patching) bool {
		return p.InUse() && slices.EqualFunc(p.Calls, keys, func(call model.OperatorCall, key string) bool { return call.Key == key })
	}).Calls
}

const wipeMember = "systemctl stop theseusd; find /var/lib/theseus -mindepth 1 -delete\n"

func TestHosts_WithheldFromUnattendedUpgrades(t *testing.T) {
	t.Parallel()
	needs.Root(t)
	l := bootRoot(t, must[string](t)(builder.StockRoot(installContext(t))), 1).withMembers(v100)
	h := l.Hosts[0]
	l.on(h, "V=1\n"+offerIdler+installIdler+"theseus host enable\nV=2\n"+offerIdler)
	const pins = "/etc/apt/preferences.d/00-theseus-withheld"
	l.theseus(0, "host withhold idler=2 --reason crashes")
	l.awaitOn(h, "test -e "+pins)
	l.on(h, "unattended-upgrade; dpkg -s idler | grep 'Version: 1'")
	l.awaitHosts(func(all []model.Host) bool {
		return len(all[0].Packages) == 1 && all[0].Packages[0].LeftOut == "withheld"
	})

	l.on(h, "V=3\n"+offerIdler+"unattended-upgrade; dpkg -s idler | grep 'Version: 3'")
	l.theseus(0, "host withhold idler --reason slow")
	l.awaitOn(h, "grep -F 'version /./' "+pins)
	l.on(h, "V=4\n"+offerIdler+"unattended-upgrade; apt-get install -y idler; dpkg -s idler | grep 'Version: 3'")
	l.on(h, "theseus host disable; unattended-upgrade; dpkg -s idler | grep 'Version: 4'")
}

func TestHosts_SetUpLasts(t *testing.T) {
	t.Parallel()
	needs.Root(t)
	l := bootRoot(t, must[string](t)(builder.StockRoot(installContext(t))), 3).withMembers(v100)
	n1, n2, n3 := l.Hosts[0], l.Hosts[1], l.Hosts[2]
	l.on(n1, "V=1\n"+offerIdler+installIdler)
	const settings = "apt-config dump | sha256sum"
	before := l.on(n1, settings)
	wantWords(t, l.on(n1, "theseus host enable 2>&1"), "warning: unattended-upgrades")
	l.awaitCalls()

	t.Log("other updaters")
	wantWords(t, unwrapped(l.theseus(0, "host patch --dry-run --on n1 --no-reboot --ignore unprotected")), "--take-over")
	l.on(n1, "V=2\n"+offerIdler+"unattended-upgrade; dpkg -s idler | grep 'Version: 2'")
	l.on(n1, strings.TrimPrefix(l.awaitCalls("foreign-restart")[0].Command, "sudo "))
	call := l.awaitCalls("unscheduled")[0]
	wantWords(t, l.theseus(0, "status"), call.Command)
	page := l.dashboard()
	shows(t, page, "no schedule applies")
	check(t, page.Click("In a shell")) // the call has a button, so its command is folded
	shows(t, page, call.Command)
	l.on(n1, strings.Replace(call.Command, "Sun", time.Now().AddDate(0, 0, 3).Format("Mon"), 1)) // the window must stay closed
	l.awaitCalls()
	l.on(n1, "V=3\n"+offerIdler+"/usr/lib/apt/apt.systemd.daily install; unattended-upgrade; dpkg -s idler | grep 'Version: 2'")

	t.Log("a broken source")
	l.on(n1, "mv /srv/repo /srv/away; theseus host patch --dry-run --on n1 || true")
	call = l.awaitCalls("source")[0]
	l.on(n1, "mv /srv/away /srv/repo; "+call.Command)
	l.awaitCalls()
	l.theseus(0, "status")

	t.Log("hand back")
	l.on(n1, "rm /usr/bin/idler; cp /bin/sleep /usr/bin/idler")
	if listed := l.on(n1, "needrestart -b -r l"); strings.Contains(listed, "idler") {
		t.Errorf("needrestart would restart a registered unit: %s", listed)
	}
	l.on(n1, "theseus service release idler; theseus host disable")
	wantWords(t, l.on(n1, "needrestart -b -r l"), "idler.service")
	wantWords(t, l.on(n1, settings), before)
	rejoin := func(h *lab.Host, flags string) {
		l.on(h, wipeMember+l.on(n1, "theseus setup 2>/dev/null")+flags)
	}

	t.Log("re-imaged")
	l.theseus(0, "host label n2 n3 env=production")
	rejoin(n3, " --role observer")
	wantWords(t, l.theseus(0, "host list --on env=production"), "n3")

	t.Log("restored, without the password")
	l.on(n1, "cd; echo http://127.0.0.1:9/ | theseus notify set ops --url-file - --secret-out ops.key; theseus backup create --to saved")
	const reset = "echo correct-horse | theseus users password admin --local 2>&1"
	wantWords(t, l.on(n3, "! "+reset), "n3 is an observer")
	l.onEach("systemctl stop theseusd")
	l.on(n1, wipeMember+"cd; rm -rf .config/theseus; find /opt /usr/local -name .theseusd.owner -delete; theseus setup")
	rejoin(n2, "")
	l.on(n1, "cd; theseus backup restore saved --yes; "+reset)
	const admin = "THESEUS_KEY=admin:correct-horse theseus -o table "
	wantWords(t, l.on(n1, admin+"status"), "notifications (ops)", "hosts (n3)")
	wantWords(t, l.on(n1, admin+"host list --on env=production"), "n2")
	wantWords(t, l.on(n1, admin+"host schedule"), "02:00-05:00")
	wantWords(t, l.on(n1, admin+"audit"), "host:n1", "changed the password of user admin")
	l.on(n1, admin+"backup dismiss; ! "+admin+"status | grep 'since the restore'")
}
