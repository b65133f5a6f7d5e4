//go:build thorough

package e2e

import (
	"path/filepath"
	"testing"

	"github.com/theseusd/theseus/e2e/lab"
)

// firewalld's default zone rejects both ports. The first host opens them with the shipped service, and the second with the printed command.
func TestSetup_BehindFirewalld(t *testing.T) {
	t.Parallel()
	l := installOn(bootEmptyHosts(t, 2), []string{"firewalld", "netbase"}, nil)
	first, second := l.Hosts[0], l.Hosts[1]
	const deb = "theseus_1.9.0-1_amd64.deb"
	check(t, lab.CopyFile(filepath.Join(shipped(t, "1.9.0"), deb), l.shared(deb)))
	l.onEach("dpkg --install /share/" + deb + "; systemctl restart dbus; systemctl start firewalld; firewall-cmd --state")
	join := l.on(first, "cd /root; theseus setup --advertise "+first.IP+" 2>/dev/null") + " --advertise " + second.IP

	const advice = "run there `firewall-cmd --permanent --add-port=8092-8093/tcp && firewall-cmd --reload`"
	wantWords(t, l.on(second, "if "+join+" 2>&1; then exit 1; fi"), "If "+first.IP+" has a firewall", advice)
	l.on(first, "firewall-cmd --permanent --add-service=theseus && firewall-cmd --reload")

	l.on(second, "systemd-run --unit join --remain-after-exit --property StandardError=file:/root/said "+join)
	l.awaitOn(second, "grep 'If "+second.IP+" has a firewall' /root/said")
	l.on(second, "eval \"$(grep -o -m 1 'firewall-cmd[^`]*' /root/said)\"")
	l.awaitOn(second, "grep 'this host is a member' /root/said")
}
