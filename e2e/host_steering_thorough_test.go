//go:build thorough

package e2e

import (
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/theseusd/theseus/e2e/lab"
	"github.com/theseusd/theseus/internal/testrig/promserver"
	"github.com/theseusd/theseus/model"
)

// n1 is staging, and n2 and n3 are production. The steps share one lab.
func TestHosts_Steering(t *testing.T) {
	t.Parallel()
	l := &scheduledLab{hostLab: newHostLab(t, v100)}
	l.onEach("theseus host enable --undo")
	l.theseus(0, "host label n1 env=staging")
	l.theseus(0, "host label n2 n3 env=production")
	l.approval()
	l.alerts()
	l.blackout()
}

const steered = "--first env=staging --probation 1s --deadline 1m "

func (l *scheduledLab) approval() {
	l.publish(notesDeb("1.1.0", ""))
	l.options = steered + "--require-approval --bake 2s"
	l.openWindow()
	id := l.awaitPatch("waiting")
	wantWords(l.t, l.on(l.Hosts[0], l.awaitCalls("approval/" + id)[0].Command), "notes", "unapproved")
	wantWords(l.t, l.theseus(0, "run why"), "run approve", "--require-approval")
	wantWords(l.t, l.theseus(0, "host updates"), "nobody has approved it")
	wantWords(l.t, l.on(l.Hosts[0], "theseus host list -o json"), "waits for an approval") // the table folds its cells
	wantWords(l.t, l.refusal(patchNow), "--ignore unapproved")
	wantWords(l.t, l.refusal("run approve --digest 0"), "has changed")
	l.wantVersions("notes", onlyOn(l.Hosts[0], "1.1.0", "1.0.0"))
	l.theseus(0, "run approve")
	l.awaitPatch("completed")
	l.wantVersions("notes", everywhere("1.1.0"))
	l.receipt()
	wantWords(l.t, l.theseus(0, "run receipt"), "updates approved by", "admin at")
}

// refusal returns the message of a command that must fail.
func (l *scheduledLab) refusal(args string) string {
	l.t.Helper()
	out := l.on(l.Hosts[0], "if theseus -o table "+args+" 2>&1; then exit 1; fi")
	l.t.Log(out)
	return unwrapped(out)
}

// installShop starts an exporter that counts errors while notes 1.2.0 is installed. It starts slowly, so that a reboot raises an alert.
const installShop = `cat > /usr/local/bin/shop <<'END'
use IO::Socket::INET;
$SIG{PIPE} = 'IGNORE';
my $server = IO::Socket::INET->new(LocalPort => 9100, Listen => 9, ReuseAddr => 1) or die;
while (my $client = $server->accept) {
	1 while <$client> =~ /\S/;
	my $errors = qx(dpkg-query --show notes) =~ /1\.2\.0/ ? 1 : 0;
	print $client "HTTP/1.0 200 OK\r\nContent-Type: text/plain\r\n\r\nshop_errors $errors\n";
}
END
printf '[Service]\nExecStartPre=sleep 12\nExecStart=perl /usr/local/bin/shop\n[Install]\nWantedBy=multi-user.target\n' > /etc/systemd/system/shop.service
systemctl enable --now shop`

func (l *scheduledLab) awaitFiring(alerts int) {
	l.t.Helper()
	awaitAnswer(l.hostLab, "/api/v3/alerts", func(all []model.AlertSourceStatus) bool { return all[0].Error == "" && len(all[0].Firing) == alerts })
}

// monitorShop starts the shop on n1 and Prometheus on n3, and sets the source of alerts for n1, which must be staging.
func (l hostLab) monitorShop() {
	t, n1, n3 := l.t, l.Hosts[0], l.Hosts[2]
	l.on(n1, installShop)
	dir := l.shared("prometheus")
	check(t, os.Mkdir(dir, 0o755))
	promserver.Write(t, dir, n3.IP, map[string]string{"ShopErrors": "shop_errors > 0", "HostDown": "up == 0"}, n1.IP+":9100")
	check(t, exec.Command("cp", must[string](t)(exec.LookPath("prometheus")), dir).Run())
	l.on(n3, "cp -r /share/prometheus /srv; cd /srv/prometheus; systemd-run --unit prometheus --same-dir ./prometheus "+promserver.Args)
	l.on(n1, "echo https://"+promserver.Login+"@"+n3.IP+":9090 | theseus alerts set shop --url-file - --ca-file /share/prometheus/ca.pem "+
		`--on env=staging --query 'ALERTS{alertstate="firing"}'`)
}

func (l *scheduledLab) alerts() {
	t, n1, n3 := l.t, l.Hosts[0], l.Hosts[2]
	l.monitorShop()
	l.awaitFiring(0)
	wantWords(t, l.theseus(0, "alerts test shop"), "nothing fires")
	wantWords(t, l.refusal("alerts set shop --query ALERTS{"), "invalid query")

	t.Log("an update that only the monitoring objects to")
	l.publish(notesDeb("1.2.0", ""))
	l.options = steered + "--bake 40s"
	l.openWindow()
	id := l.awaitPatch("baking")
	call := l.awaitCalls("alerts/shop/" + id)[0]
	wantWords(t, l.theseus(0, "status")+l.theseus(0, "run why")+l.theseus(0, "host updates"), "ShopErrors")
	l.wantVersions("notes", onlyOn(n1, "1.2.0", "1.1.0"))
	l.on(n1, call.Wait.Choices[0].Command+" --probation 1s")
	l.wantVersions("notes", everywhere("1.1.0"))
	l.wantWithheld("notes")
	l.awaitFiring(0)

	t.Log("the alert of a host's own reboot")
	reboot := l.begin(n3, strings.Fields("host reboot --yes --on n1,n2 --first n1 --bake 5s --probation 1s")...)
	l.awaitFiring(1)
	reboot(0)

	t.Log("a dead Prometheus")
	l.on(n3, "systemctl stop prometheus")
	awaitAnswer(l.hostLab, "/api/v3/alerts", func(all []model.AlertSourceStatus) bool { return all[0].Error != "" })
	l.publish(notesDeb("1.3.0", ""))
	l.options = steered + "--bake 2s"
	l.openWindow()
	l.awaitCalls("alerts/shop/" + l.awaitPatch("waiting"))
	wantWords(t, l.theseus(1, "alerts test shop"), "connection refused")
	l.wantVersions("notes", everywhere("1.1.0"))
	if out := l.theseus(0, "run resume --ignore alerts"); strings.Contains(out, "ago); then the run fails") {
		t.Error("the time of the hold counts against the deadline")
	}
	l.awaitPatch("completed")
	l.wantVersions("notes", everywhere("1.3.0"))
	shown := fmt.Sprint(l.onEach("journalctl -u theseusd"), l.on(n1, "theseus audit; theseus alerts list"))
	if strings.Contains(shown, promserver.Password) {
		t.Error("a log, the audit trail or the list shows the password")
	}
	l.theseus(0, "alerts remove shop")
}

// changeLeader transfers the leadership, and waits until another member has it.
func (l *scheduledLab) changeLeader() {
	l.t.Helper()
	awaitOther := func(old string) string {
		leads := func(p model.Peer) bool { return p.Leader && p.Name != old }
		peers := awaitAnswer(l.hostLab, "/api/v3/system/consensus/peers", func(all []model.Peer) bool { return slices.ContainsFunc(all, leads) })
		return peers[slices.IndexFunc(peers, leads)].Name
	}
	old := awaitOther("")
	l.theseus(0, "system ha transfer")
	l.t.Logf("the leader was %s, and is %s", old, awaitOther(old))
}

func (l *scheduledLab) blackout() {
	n1 := l.Hosts[0]
	wantHeld := func() {
		l.t.Helper()
		l.awaitPatch("waiting")
		time.Sleep(70 * time.Second) // beyond the run's deadline
		wantWords(l.t, unwrapped(l.theseus(0, "run why")), "blackout holidays")
		l.wantVersions("notes", onlyOn(n1, "1.4.0", "1.3.0"))
		l.awaitCalls()
	}
	l.publish(notesDeb("1.4.0", ""))
	l.options = steered + "--bake 1h"
	l.openWindow()
	l.awaitLine(l.awaitPatch("baking"), "and bake for")
	l.theseus(0, "blackout set holidays --until 3d --on env=production")
	l.theseus(0, "run approve --now")
	l.changeLeader()
	wantHeld()
	wantWords(l.t, unwrapped(l.theseus(0, "status")+l.theseus(0, "host updates")), "in a blackout until")

	l.t.Log("a restore")
	l.on(n1, "cd; theseus backup create --to saved")
	l.onEach(wipeMember + "rm -rf ~/.config/theseus; find /opt /usr/local -name .theseusd.owner -delete")
	join := l.on(n1, "theseus setup --advertise "+n1.IP+" 2>/dev/null")
	for _, h := range l.others(n1) {
		l.on(h, strings.TrimPrefix(join, "sudo ")+" --advertise "+h.IP)
	}
	l.on(n1, "cd; theseus backup restore saved --yes; cp /var/lib/theseus/tls/ca.pem /share")
	l.api = must[*lab.HostAPI](l.t)(l.API(l.password))
	l.options = steered + "--bake 2s"
	l.openWindow()
	wantHeld()
	l.theseus(0, "blackout set holidays --until 20s --on env=production")
	l.awaitSlowly("the update in production", func() bool {
		return !strings.Contains(fmt.Sprint(l.onEach("dpkg-query --show notes")), "1.3.0")
	})
}
