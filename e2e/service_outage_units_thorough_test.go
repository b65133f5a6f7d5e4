//go:build thorough

package e2e

import (
	"os"
	"strings"
	"testing"

	"github.com/theseusd/theseus/e2e/lab"
)

// otherUnits adds units that write without being the till's own. systemd has not loaded import and each@. The socket
// each has a client.
const otherUnits = `cd /etc/systemd/system; mkdir /srv/in
needs='[Unit] Requires=till.service After=till.service'
job='[Service] Type=oneshot'
printf '%s\n' $job 'ExecStart=/usr/local/bin/nightly' >'night\x2dly.service'
printf '%s\n' '#!/bin/sh' 'cd /opt/till && ./till hook job' >/usr/local/bin/nightly; chmod +x /usr/local/bin/nightly
printf '%s\n' [Timer] OnCalendar=yearly >'night\x2dly.timer'
printf '%s\n' $needs $job 'ExecStart=/usr/local/bin/event job' >import.service
printf '%s\n' $needs $job 'ExecStart=/usr/local/bin/event job' >import@.service
printf '%s\n' $needs $job 'ExecStart=/usr/bin/find /srv/in -type f -delete' >inbox.service
printf '%s\n' [Path] DirectoryNotEmpty=/srv/in >inbox.path
printf '%s\n' $needs [Service] StandardInput=socket ExecStart=/bin/cat >each@.service
printf '%s\n' [Socket] ListenStream=127.0.0.1:7071 Accept=yes >each.socket
printf '%s\n' [Install] WantedBy=multi-user.target [Service] RuntimeDirectory=free 'ExecStart=/opt/till/till work free' >free.service
systemctl daemon-reload; systemctl enable --quiet --now free; systemctl start 'night\x2dly.timer' inbox.path each.socket
systemd-run --quiet bash -c 'cat </dev/tcp/127.0.0.1/7071'
until systemctl list-units --state=running 'each@*' | grep -q each@; do sleep 0.05; done`

// ownDropIn is a drop-in of the till that systemd reads after its hold.
const ownDropIn = "/etc/systemd/system/till.service.d/z.conf"

func TestOutage_OtherUnits(t *testing.T) {
	t.Parallel()
	l := newTillLab(t, v100)
	n1 := l.Hosts[0]
	const accept = " --ignore unit" // in an ordinary turn, free would stay on the old version

	l.step("a drop-in resets the conditions", func(t *testing.T, l tillLab) {
		l.on(n1, addFile(ownDropIn, "[Unit]", "ConditionHost=")+"; systemctl daemon-reload")
		_, file := l.release(lab.TillRelease{})
		wantWords(t, l.failsChecks("system upgrade "+file+shipNow), ownDropIn+" resets the conditions of till.service")
		l.wantCount("till-stop", 0)
		l.on(n1, "rm "+ownDropIn+"; systemctl daemon-reload")
	})
	l.step("held, and back as they were", func(t *testing.T, l tillLab) {
		l.on(n1, otherUnits)
		r, _, wait := l.shipUntil(inMigrating, accept)
		l.on(n1, `systemctl start 'night\x2dly' import import@a free inbox.path each.socket; touch /srv/in/early
			! systemctl is-active 'night\x2dly.timer' free inbox.path each.socket`)
		l.wantCount("job", 0)
		l.openGate("migrate")
		wait(0)
		l.running = r
		l.awaitOn(n1, "test ! -e /srv/in/early && grep -x "+r.Version()+" /run/free/version")
		l.on(n1, `for unit in 'night\x2dly.timer' inbox.path each.socket; do systemctl is-active "$unit"; done`)
		l.wantCount("job", 0)
		l.on(n1, "systemctl disable --quiet --now free")
	})
	l.step("the first instance starts once", func(t *testing.T, l tillLab) {
		restart := func(h *lab.Host) string { return strings.TrimSpace(l.on(h, "systemctl show -P Restart till")) }
		r, h, wait := l.shipUntil(inTrying, "")
		l.on(h, "systemctl daemon-reload")
		if got := restart(h); got != "no" {
			t.Errorf("the first instance has Restart=%s", got)
		}
		l.awaitOn(h, "! systemd-analyze condition --unit till.service") // so its socket would not start it again
		l.openGate("first")
		wait(0)
		l.running = r
		for _, h := range l.Hosts {
			if got := restart(h); got != "on-failure" {
				t.Errorf("%s is left with Restart=%s", h.Name, got)
			}
		}
	})
	l.step("a process outlives the stop", func(t *testing.T, l tillLab) {
		l.on(n1, `printf '%s\n' [Unit] PartOf=till.service [Service] KillMode=process \
			'ExecStart=/bin/sh -c "tail -f /dev/null & exec sleep infinity"' >/etc/systemd/system/spawns.service
			systemctl start spawns; until pgrep -x tail; do sleep 0.05; done`)
		r, file := l.release(lab.TillRelease{})
		wait := l.launch("system upgrade " + file + shipNow)
		l.awaitEvents("till-stop", 3)
		l.awaitOn(n1, "! systemctl is-active spawns")
		l.wantStandstill()
		l.wantCount("backup", 0)
		l.on(n1, "kill $(cat /sys/fs/cgroup/system.slice/spawns.service/cgroup.procs)")
		wait(0)
		l.running = r
	})
}

// Other programs change a host during its outage.
func TestOutage_HostChanges(t *testing.T) {
	t.Parallel()
	l := newTillLab(t, v100)

	l.step("needrestart", func(t *testing.T, l tillLab) {
		download := strings.Replace(rootTools, "curl rpm", "needrestart", 1)
		must[string](t)(lab.Output(testContext(t), l.Shared, l.aptEnv(), "sh", "-ec", download))
		r, h, wait := l.shipUntil(inMigrating, "")
		l.on(h, `NEEDRESTART_SUSPEND=1 apt-get install -y -qq /share/tools/*.deb
			systemd-run --quiet --unit bystander sh -c 'while :; do sleep 1; done'
			until pgrep -f '^[^ ]*sh -c while'; do sleep 0.05; done; cp /bin/dash /bin/new; mv /bin/new /bin/dash`)
		listed := l.on(h, "needrestart -b -l -r l")
		if !strings.Contains(listed, "bystander.service") || strings.Contains(listed, "theseus-migration") {
			t.Errorf("needrestart would restart:\n%s", listed)
		}
		l.openGate("migrate")
		wait(0)
		l.running = r
	})
	l.step("removal of Theseus", func(t *testing.T, l tillLab) {
		script := must[[]byte](t)(os.ReadFile("../deploy/package/before-removal"))
		check(t, os.WriteFile(l.shared("before-removal"), script, 0o755))
		r, migrating, wait := l.shipUntil(inMigrating, "")
		h := l.others(migrating)[0]
		l.clearEvents()
		out := l.on(h, `mkdir -p /usr/libexec/theseus; ln -sf /usr/local/bin/theseusd /usr/libexec/theseus
			/share/before-removal 2>&1`)
		wantWords(t, out, "units of till stay stopped", "theseus-hold-till+data.conf")
		l.reboot(h)
		l.wantHeld(h)
		l.wantCount("undrain", 0)
		l.openGate("migrate")
		wait(0)
		l.running = r
	})
}
