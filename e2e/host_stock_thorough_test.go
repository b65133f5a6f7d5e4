//go:build thorough

package e2e

import (
	"fmt"
	"strings"
	"testing"

	"github.com/theseusd/theseus/e2e/lab"
)

// Only n3 gets the updates, which take minutes on each host.
func TestStock_FirstPatch(t *testing.T) {
	t.Parallel()
	l := newStockLab(t)
	desk, h := l.Hosts[0], l.Hosts[2]
	l.on(h, ubuntuDefaults)
	l.on(h, ordinaryLife)
	check(t, h.StayLoggedIn(t.Context()))
	l.offerRealUpdates(lab.EtcdNeedsReboot)
	boots := l.boots()

	l.sudo(desk, "theseus host patch --yes --on n3", 0)

	wantNoWarning(t, l.awaitEnd().Final)
	l.wantReboots(boots, h)
	l.on(h, nothingPending)
	l.awaitOn(h, "for work in backup login cron; do grep $work /share/life; done")
}

// The command runs on n1, so n1's reboot ends it with its login.
func TestStock_AllHosts(t *testing.T) {
	t.Parallel()
	l := newStockLab(t)
	desk := l.Hosts[0]
	for _, h := range l.Hosts {
		check(t, h.StayLoggedIn(t.Context()))
	}
	l.offerRealUpdates(lab.EtcdNeedsReboot)
	plan := l.sudo(desk, "theseus host patch --dry-run", 0)
	wantOneScreen(t, plan)
	wantNoWarning(t, plan)
	boots := l.boots()

	ended, _ := desk.Login(testContext(t), "sudo theseus host patch --yes").CombinedOutput()
	t.Log(lab.Screen(string(ended)))
	wantNoWarning(t, l.awaitEnd().Final)
	wantOneScreen(t, l.sudo(desk, "theseus run show --follow", 0))

	l.wantReboots(boots, l.Hosts...)
	l.onEach(nothingPending)
}

func TestStock_BadUpdateAmongReal(t *testing.T) {
	t.Parallel()
	l := newStockLab(t)
	desk, h := l.Hosts[0], l.Hosts[2]
	check(t, h.StayLoggedIn(t.Context()))
	l.offerRealUpdates(lab.EtcdPanics)
	before := l.onEach("dpkg-query --show etcd-server")

	_, failure, _ := strings.Cut(l.sudo(desk, "theseus host patch --yes --on n3", 7), "Error:")

	for _, text := range []string{failure, l.sudo(desk, "theseus run why", 0)} {
		wantWords(t, text, "etcd.service")
		wantOneScreen(t, text)
	}
	l.wantAsBefore("dpkg-query --show etcd-server", before)
	l.wantWithheld("etcd-server")
}

// moreLife follows ordinaryLife. It adds a container, a script's snapshot, a rotation of logs, and three kinds of daemon.
const moreLife = `
mkdir -p /srv/image/usr; ln -s usr/bin usr/lib usr/lib64 /srv/image
repeat container "podman --storage-driver vfs run --rm --cgroups disabled --network host --ulimit host --volume /usr:/usr:ro \
	--rootfs /srv/image listen 8002 6"
repeat rotation 'logrotate --force /etc/logrotate.d/rsyslog; sleep 20'
repeat snapshot 'sleep 25; mount -t tmpfs snapshot /mnt/snapshot; sleep 8; umount /mnt/snapshot'
printf '[Install]\nWantedBy=multi-user.target\n' > shop.target
printf '[Service]\nExecStart=/usr/local/bin/listen 8080\nSuccessExitStatus=255\n[Install]\nWantedBy=shop.target\n' > shop.service
printf '[Socket]\nListenStream=8081\n[Install]\nWantedBy=sockets.target\n' > lazy.socket
printf '[Service]\nExecStart=/usr/local/bin/lazy infinity\n' > lazy.service; cp /bin/sleep /usr/local/bin/lazy
systemctl enable --quiet --now shop.target shop.service lazy.socket
useradd --create-home --uid 2000 robot; loginctl enable-linger robot
apt-get update -qq; apt-get install -y -qq notes`

// newLivelyLab returns a lab whose n3 has all that, and the package notes.
func newLivelyLab(t *testing.T) (stockLab, *lab.Host) {
	l := newStockLab(t, "podman", "crun")
	l.publish(notesDeb("1.0.0", ""))
	l.on(l.Hosts[2], ubuntuDefaults)
	l.on(l.Hosts[2], ordinaryLife+moreLife)
	l.awaitOn(l.Hosts[2], "for work in backup login container rotation snapshot; do grep $work /share/life; done")
	return l, l.Hosts[2]
}

func TestStock_HarmlessPatches(t *testing.T) {
	t.Parallel()
	l, h := newLivelyLab(t)
	scripts := []string{"", "sleep 8", "systemctl restart cron rsyslog shop", "systemctl daemon-reexec", needsReboot}
	for i := range 20 {
		l.publish(notesDeb(fmt.Sprint("1.1.", i), scripts[i%len(scripts)]))
		l.sudo(l.Hosts[0], "theseus host patch --yes --on n3", 0)
		// Theseus cannot tell who has ended a script's mount.
		wantNoWarning(t, strings.TrimSuffix(l.awaitEnd().Final, "warning: /mnt/snapshot is no longer mounted"))
	}
	wantWords(t, l.on(h, "dpkg-query --show notes"), "1.1.19")
}

func TestStock_HarmfulPatches(t *testing.T) {
	t.Parallel()
	l, h := newLivelyLab(t)
	l.on(h, "sed -i '/^undo:/d' /etc/theseus/host.yaml; systemctl disable --now login.timer; systemctl stop login ssh.service")
	const dropIn = "/etc/systemd/system/lazy.service.d"
	const reboot = "; " + needsReboot
	const startLazy = "; systemctl daemon-reload; systemctl reset-failed; systemctl restart lazy.socket lazy.service"
	for i, c := range []struct{ harm, cause, repair string }{
		{"echo Bogus yes > /etc/ssh/sshd_config.d/new.conf", "sshd would not start", "rm /etc/ssh/sshd_config.d/new.conf"},
		{"mv /etc/ssh/ssh_host_* /root" + reboot, "sshd would not start", "mv /root/ssh_host_* /etc/ssh"},
		{"install /bin/false /usr/local/bin/lazy", "lazy.service has failed", "install /bin/sleep /usr/local/bin/lazy" + startLazy},
		{"mkdir " + dropIn + `; printf '[Service]\nUser=gone\n' > ` + dropIn + "/user.conf" + reboot, "lazy.service has failed",
			"rm -r " + dropIn + startLazy},
		{"systemctl stop shop", "shop.service no longer runs", "systemctl start shop"},
		{"systemctl disable shop.target" + reboot, "shop.service no longer runs", "systemctl enable --now shop.target"},
		{"systemctl kill --kill-who main cron", "cron.service no longer runs", "systemctl start cron"},
		{"systemctl stop user@2000", "user@2000.service no longer runs", "systemctl start user@2000"},
		{"umount /data", "/data is no longer mounted", "mount /data"},
		{"chmod -x /usr/sbin/cron", "is not executable", "chmod +x /usr/sbin/cron"},
	} {
		l.publish(notesDeb(fmt.Sprint("1.1.", i), c.harm))
		wantWords(t, unwrapped(l.sudo(l.Hosts[0], "theseus host patch --yes --on n3", 1)), c.cause)
		l.on(h, c.repair)
		l.awaitHealthy("etcd")
	}
}

// wantOneScreen checks that text fits a terminal of 40 lines and 100 columns.
func wantOneScreen(t *testing.T, text string) {
	t.Helper()
	rows := 0
	for line := range strings.Lines(text) {
		rows += max(1, (len([]rune(strings.TrimRight(line, "\n")))+99)/100)
	}
	if rows > 40 {
		t.Errorf("the output takes %d lines", rows)
	}
}
