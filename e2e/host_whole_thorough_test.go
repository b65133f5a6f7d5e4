//go:build thorough

package e2e

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/theseusd/theseus/e2e/lab"
	"github.com/theseusd/theseus/model"
)

// hostNoise adds units that must raise no alarm: a job that keeps failing, an old failure, a worker that
// exits to be restarted, and a service that unpacks its code and deletes it.
const hostNoise = `systemctl log-target journal; systemctl log-level info; cd /etc/systemd/system
unit() { printf '[Service]\nExecStart=/bin/sh -c "%s"\n[Install]\nWantedBy=multi-user.target\n' "$2" > $1.service; }
unit job 'sleep 3; exit 1'
unit broken 'exit 1'
unit unpacks 'cp /bin/sh /opt/unpacked; /opt/unpacked -c \"rm /opt/unpacked; sleep infinity; :\"'
unit worker 'sleep 40'; sed -i '2a Restart=always' worker.service
printf '[Timer]\nOnActiveSec=1\nOnUnitInactiveSec=3\nAccuracySec=1\n[Install]\nWantedBy=timers.target\n' > job.timer
systemctl enable --quiet --now job.timer broken unpacks worker`

func TestHosts_WholeHost(t *testing.T) {
	t.Parallel()
	l := newHostLab(t, v100)
	l.publish(doorDeb("1", fmt.Sprintf(doorScript, 2222)), doorModule("1"))
	check(t, l.Each(testContext(t), "apt-get update -qq; apt-get install -y -qq door\n"+hostNoise))
	underLoad(t, l.kv)
	l.step("host check", checkFirstLook)
	l.step("unprotected", checkUnprotected)
	l.step("old code", checkOldCode)
	l.step("required unit", checkRequiredUnit)
	l.step("unplanned restart", checkUnplannedRestart)
	l.step("reboot in a maintenance", checkRebootInMaintenance)
	l.step("lost mount", checkLostMount)
	l.step("lost unit", checkLostUnit)
}

func checkUnprotected(t *testing.T, l hostLab) {
	h := l.Hosts[1]
	l.on(h, "sed s/2222/2379/ /usr/bin/door > /root/etcd; systemd-run --quiet --unit etcd perl /root/etcd")
	l.awaitOn(h, "grep -q :094B /proc/net/tcp; grep -q :08AE /proc/net/tcp")
	const etcd, door = "etcd.service (2379/tcp) is not registered", "door.service (2222/tcp)"
	wantWords(t, l.on(h, "theseus host enable 2>&1"), etcd, door)
	wantWords(t, l.on(h, "! theseus service register missing.yaml --yes 2>&1"), etcd, door)
	wantWords(t, unwrapped(l.theseus(6, "host reboot --yes")), etcd, "service register etcd")
	wantWords(t, unwrapped(l.theseus(0, "host reboot --dry-run --ignore unprotected")), door)
	l.on(h, "systemctl stop etcd")
}

func (l hostLab) wantResult(want string) {
	l.t.Helper()
	if got := l.awaitEnd().Final; got != want {
		l.t.Errorf("the result is %q, want %q", got, want)
	}
}

func checkOldCode(t *testing.T, l hostLab) {
	module := doorModule("2")
	module.Files["/DEBIAN/postinst"] = "#!/bin/sh\nsetsid -f nohup sleep 9999 >/dev/null 2>&1; sleep 1\n" // it must not bar the later patches
	l.publish(module)
	l.theseus(0, patchNow)
	l.wantResult("n1, n2, n3: updates installed, old code still runs in door.service (`theseus host patch --restart-others` ends that)")
	l.awaitHosts(func(all []model.Host) bool { return all[0].Stale["door.service"] == "libdoor" })
	l.theseus(0, patchNow+" --restart-others")
	l.wantResult("n1, n2, n3: no updates, restarted door.service")
	l.wantOut(0)
}

func (l hostLab) wantNoStopAsLeader() {
	l.t.Helper()
	if len(l.hostsWith("stop-as-leader")) > 0 {
		l.t.Errorf("kv's leader was stopped without a hand-over: %q", l.events())
	}
}

// The update also changes door's port, which holds the other hosts. It brings a drop-in for kv without reloading systemd.
func checkRequiredUnit(t *testing.T, l hostLab) {
	const dropIn = "/etc/systemd/system/kv.service.d"
	l.onEach("mkdir " + dropIn + `; printf '[Unit]\nRequires=door.service\n' > ` + dropIn + "/door.conf; systemctl daemon-reload")
	door := doorDeb("2", fmt.Sprintf(doorScript, 2223))
	door.Files["/usr/lib/systemd/system/kv.service.d/nice.conf"] = "[Service]\nEnvironment=DOOR=2\n"
	door.Files["/DEBIAN/postinst"] = "#!/bin/sh\nunit=door; systemctl restart $unit\n"
	l.publish(door)
	wantWords(t, l.theseus(0, "host patch --dry-run"), "restart of kv")
	wait := l.begin(l.Hosts[0], strings.Fields(patchNow)...)
	awaitAnswer(l, lab.StatusPath, func(status json.RawMessage) bool { return strings.Contains(string(status), "--ignore losses") })
	l.theseus(0, "run resume --ignore losses")
	wait(0)
	l.wantResult("n1, n2, n3: patched, restarted kv, warning: door.service no longer listens on 2222/tcp")
	l.onEach("grep -qsa 'sleep.999[9]' /proc/[0-9]*/cmdline")
	l.wantOut(3)
	l.wantNoStopAsLeader()
	l.onEach("grep -qz DOOR=2 /proc/$(systemctl show kv --property MainPID --value)/environ; rm -r " + dropIn + "; systemctl daemon-reload")
}

func checkUnplannedRestart(t *testing.T, l hostLab) {
	l.publish(notesDeb("1.1.0", "systemctl try-restart kv"))
	l.theseus(0, patchNow)
	endsAs(t, l.awaitEnd(), model.OutcomeCompleted, "the installation restarted kv unasked")
	if drained := slices.Compact(l.hostsWith("drain")); len(drained) != 2 {
		t.Errorf("the later hosts were not drained: %q", l.events())
	}
	l.wantNoStopAsLeader()
}

func checkRebootInMaintenance(t *testing.T, l hostLab) {
	const bootID = "$(cat /proc/sys/kernel/random/boot_id)"
	h := l.Hosts[2]
	l.theseus(0, "host maintenance enter n3 --reason firmware --stop")
	before := l.on(h, "systemctl restart kv; test $(systemctl is-active kv) = inactive; echo "+bootID+"; systemd-run --quiet --on-active 1 --timer-property AccuracySec=1 systemctl reboot")
	l.awaitOn(h, "test "+bootID+" != "+before+"; systemctl is-active multi-user.target")
	l.on(h, "test $(systemctl show kv --property ExecMainPID --value) = 0")
	l.on(h, "systemctl kill --signal KILL door")
	l.awaitOn(h, "systemctl is-failed door")
	exit := l.begin(l.Hosts[0], "host", "maintenance", "exit", "n3")
	l.awaitHosts(func(all []model.Host) bool { return strings.Contains(all[2].State, "door.service has failed") })
	l.on(h, "systemctl start door")
	exit(0)
	l.on(h, "systemctl is-active kv; test ! -e /etc/systemd/system/kv.service.d")
}

func checkLostMount(t *testing.T, l hostLab) {
	const reboot, mount = "host reboot n3 --yes --probation 0s", "mkdir -p /data; mount -t tmpfs data /data"
	h, boots := l.Hosts[2], l.boots()
	l.on(h, mount)
	l.awaitOn(h, "systemctl is-active data.mount")
	wantWords(t, unwrapped(l.theseus(6, reboot)), "/data is mounted, but neither /etc/fstab nor a unit")
	l.wantReboots(boots)

	l.on(h, "echo 'data /data tmpfs nofail,size=wrong' >> /etc/fstab")
	l.theseus(1, reboot)
	endsAs(t, l.awaitEnd(), model.OutcomeFailed, "/data is no longer mounted")
	wantWords(t, unwrapped(l.theseus(6, patchNow)), "since the host's last turn, /data is no longer mounted")
	l.on(h, "test -e /var/lib/kv/drained; "+mount)
	l.awaitOn(h, "test ! -e /var/lib/kv/drained")
}

func checkLostUnit(t *testing.T, l hostLab) {
	door := doorDeb("3", "#!/bin/sh\nexit 7\n")
	door.Files["/DEBIAN/postinst"] += "while systemctl is-active --quiet $unit; do sleep 0.1; done\n"
	l.publish(door)
	if screen := l.theseus(1, patchNow); !strings.Contains(screen, "still installed: door 2 -> 3") {
		t.Errorf("the screen does not name the update:\n%s", screen)
	}
	endsAs(t, l.awaitEnd(), model.OutcomeFailed, "door.service has failed (exit status 7)")
	if states := l.onEach("systemctl is-active door || true"); strings.Count(strings.Join(states, " "), "failed") != 1 {
		t.Errorf("door is %q", states)
	}
}
