//go:build thorough

package e2e

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/theseusd/theseus/e2e/lab"
)

const (
	startIdleApp = `printf '[Service]\nExecStart=/bin/sleep infinity\n' > /etc/systemd/system/app.service; systemctl start app
printf '%s\n' 'name: app' 'unit: app.service' 'healthy: systemctl is-active app' \
	'drain: touch /run/drained' 'undrain: rm -f /run/drained' > /root/app.yaml`
	appInService = "systemctl is-active app; test ! -e /run/drained; test ! -e /etc/systemd/system/app.service.d"

	// listPlaces leaves out the backups of the user database.
	listPlaces = `{ find /etc /opt /usr/local ! -name '*-'; find /var/lib /var/cache /usr/lib /usr/libexec -maxdepth 1; } | sort`
)

// Each host leaves during its maintenance: n2 by a purge of the deb, n3 by the removal of the rpm, and n4 by `ha remove` alone.
func TestRemoval_InMaintenance(t *testing.T) {
	t.Parallel()
	l := bootForReleases(t, 4)
	n1, n2, n3, n4 := l.Hosts[0], l.Hosts[1], l.Hosts[2], l.Hosts[3]
	l.release("1.6.0", true)
	l.onEach(startIdleApp)
	l.on(n3, systemdForRPM)
	before := map[*lab.Host]string{n2: l.on(n2, listPlaces), n3: l.on(n3, listPlaces)}
	for _, h := range []*lab.Host{n1, n2, n4} {
		l.on(h, "dpkg --install /share/1.6.0/*.deb")
	}
	l.on(n3, "rpm --install /share/1.6.0/*.rpm")
	l.setUp("", "theseus", "theseus", "theseus", "theseus")
	l.onEach("theseus service register /root/app.yaml --yes; theseus host enable --take-over; mkdir -p /var/lib/theseus-patch/kept")
	takeOut := func(h *lab.Host) {
		l.cli("host maintenance enter " + h.Name + " --stop --reason leaving --ignore quorum")
		l.on(h, "test -e /run/drained; ls /etc/systemd/system/app.service.d/theseus-hold-*")
	}
	wantAsBefore := func(h *lab.Host) {
		l.on(h, appInService)
		if diff := cmp.Diff(strings.Fields(before[h]), strings.Fields(l.on(h, listPlaces))); diff != "" {
			t.Errorf("the files of %s have changed: %s", h.Name, diff)
		}
	}

	takeOut(n4)
	l.cli("system ha remove n4")
	l.await("app to be in service on n4", func() (bool, error) {
		_, err := n4.Run(testContext(t), appInService)
		return err == nil, err
	})

	takeOut(n3)
	wantWords(t, l.on(n3, "systemd-run --unit theseus-patch sleep infinity; ! rpm --erase theseus 2>&1"), "a patch is installing")
	l.on(n3, "systemctl is-active theseusd; systemctl stop theseus-patch; rpm --erase theseus")
	l.on(n3, "rm -r /var/lib/theseus /opt/theseus /etc/theseus")
	wantAsBefore(n3)
	l.cli("system ha remove n3")

	takeOut(n2)
	l.on(n2, "dpkg --purge theseus; rm /etc/theseus/services/app.yaml; rmdir /etc/theseus/services /etc/theseus")
	wantAsBefore(n2)
}
