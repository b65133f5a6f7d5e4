//go:build thorough

package e2e

import (
	"bytes"
	"encoding/json"
	"strings"
	"testing"
	"time"

	"github.com/theseusd/theseus/e2e/lab"
)

const uplinkUnit = `[Unit]
Before=theseusd.service kv.service
[Service]
Type=oneshot
ExecStart=/bin/sh /usr/share/uplink/configure
[Install]
WantedBy=multi-user.target
`

const (
	uplinkUp   = "ip link set eth0 up; ip address replace $(hostname -i)/24 dev eth0; ip route replace default dev eth0"
	uplinkDown = "ip link set eth0 down; ip address flush eth0"
)

// uplinkDeb returns a package that configures the network at each boot.
func uplinkDeb(version, atBoot, postinst string) lab.Deb {
	return lab.Deb{Name: "uplink", Version: version, Files: map[string]string{
		"/usr/share/uplink/configure":            atBoot,
		"/usr/lib/systemd/system/uplink.service": uplinkUnit,
		"/DEBIAN/postinst":                       "#!/bin/sh -e\nPATH=$PATH:/usr/local/bin\nsystemctl enable uplink\n" + postinst + "\n",
	}}
}

func TestHosts_CutOff(t *testing.T) {
	t.Parallel()
	l, ctx := newHostLab(t, v100), testContext(t)
	must[lab.DebianPatch](t)(l.InstallDebian(ctx, must[string](t)(builder.HostRoot(ctx)), l.apt, []string{"iproute2"}, nil))
	n1, n2, n3 := l.Hosts[0], l.Hosts[1], l.Hosts[2]
	l.publish(uplinkDeb("1.0.1", uplinkUp, "if [ -e /share/reconfigures ]; then "+uplinkUp+"; fi"))
	l.onEach("apt-get update -qq; apt-get install -y -qq uplink; theseus host enable --undo")
	l.on(n1, "cd /share; apt-get download -qq uplink")
	// undone patches one host first, and returns the number of its reboots.
	undone := func(l hostLab, h *lab.Host, flags string) int {
		boots := h.Boots()
		args := strings.Fields(patchNow + " -o table --first " + h.Name + flags)
		wantWords(l.t, l.begin(l.others(h)[0], args...)(7), "its network was damaged", "healthy again")
		l.wantVersions("uplink", everywhere("1.0.1"))
		return h.Boots() - boots
	}

	l.step("the leader, at once", func(t *testing.T, l hostLab) {
		l.on(n1, "touch /share/reconfigures") // n1 has founded the cluster, and leads it
		l.publish(uplinkDeb("1.0.2", uplinkDown, uplinkDown))
		if n := undone(l, n1, " --no-reboot"); n != 0 {
			t.Errorf("%d reboots", n)
		}
	})
	l.step("a voter, after the reboot", func(t *testing.T, l hostLab) {
		l.on(n2, `rm /share/reconfigures; mkdir -p /etc/systemd/system/theseusd.service.d
			printf '[Service]\nEnvironment=THESEUS_LISTEN=`+n2.IP+`:8092\n' > /etc/systemd/system/theseusd.service.d/listen.conf`)
		l.publish(uplinkDeb("1.0.3", uplinkDown, lab.NeedsReboot))
		if n := undone(l, n2, ""); n != 2 {
			t.Errorf("%d reboots, want one for the update and one for its undo", n)
		}
	})
	l.step("a partition", func(t *testing.T, l hostLab) {
		l.publish(uplinkDeb("1.0.4", uplinkUp, "gate postinst"))
		check(t, l.CloseGate("postinst"))
		wait := l.begin(n1, strings.Fields(patchNow+" -o table --on n3 --health-wait 20s")...)
		l.await("the installation", func() (bool, error) {
			events, err := l.Events()
			return len(events.Hosts("at-postinst")) > 0, err
		})
		check(t, n3.CutLink(testContext(t)))
		l.on(n3, "touch /share/behind-n3")
		check(t, l.OpenGate("postinst"))
		time.Sleep(45 * time.Second) // longer than the health-wait, and than damage takes to be undone
		l.on(n3, "rm /share/behind-n3")
		check(t, n3.MendLink(testContext(t)))
		wait(0)
		l.wantVersions("uplink", onlyOn(n3, "1.0.4", "1.0.1"))
		l.on(n3, "apt-get install -y -qq --allow-downgrades /share/uplink_1.0.1_*.deb")
	})
	l.step("an observer, in its probation", func(t *testing.T, l hostLab) {
		l.theseus(0, "system ha role n3 observer")
		l.publish(uplinkDeb("1.0.5", uplinkDown, "systemd-run sh -c 'sleep 8; "+uplinkDown+"'"))
		if n := undone(l, n3, " --probation 1m --ignore quorum"); n != 1 {
			t.Errorf("%d reboots", n)
		}
	})
	l.step("the resolver", func(t *testing.T, l hostLab) {
		l.on(n2, "echo nameserver "+n1.IP+" > /etc/resolv.conf")
		l.publish(uplinkDeb("1.0.6", uplinkUp, "ln -sf /run/none /etc/resolv.conf"))
		undone(l, n2, " --no-reboot")
	})
	l.step("a lost route is accepted", func(t *testing.T, l hostLab) {
		l.onEach("ip route add 198.51.100.0/24 dev eth0")
		l.publish(uplinkDeb("1.0.7", uplinkUp, "ip route del 198.51.100.0/24"))
		wait := l.begin(n1, strings.Fields(patchNow+" -o table --no-reboot")...)
		awaitAnswer(l, lab.StatusPath, func(status json.RawMessage) bool { return bytes.Contains(status, []byte("--ignore network")) })
		l.theseus(0, "run resume --ignore network")
		wait(0)
		l.wantVersions("uplink", everywhere("1.0.7"))
	})
}
