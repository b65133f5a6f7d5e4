//go:build thorough

package e2e

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/theseusd/theseus/e2e/lab"
	"github.com/theseusd/theseus/internal/testrig/crash"
	"github.com/theseusd/theseus/model"
)

const crashLog = "/var/lib/theseus/crashed"

// armCrashes restarts the members, so that each dies once at its crash point.
func (l hostLab) armCrashes(points []string) {
	l.t.Helper()
	l.restartArmed(points)
	l.awaitSettled()
}

// restartArmed is armCrashes for a lab without kv.
func (l hostLab) restartArmed(points []string) {
	l.t.Helper()
	for i, h := range l.Hosts {
		l.on(h, `mkdir -p /etc/systemd/system/theseusd.service.d; rm -f `+crashLog+`
			printf '[Service]\nEnvironment=THESEUS_CRASH=`+points[i]+` THESEUS_CRASH_LOG=`+crashLog+`\n' > /etc/systemd/system/theseusd.service.d/crash.conf
			systemctl daemon-reload; systemctl reset-failed; systemctl restart theseusd`)
	}
	l.awaitHostsOnline()
}

func (l hostLab) awaitHostsOnline() {
	l.t.Helper()
	l.awaitHosts(func(all []model.Host) bool {
		return !slices.ContainsFunc(all, func(h model.Host) bool { return h.Offline })
	})
}

// wantCrashes checks that a member has died at each point.
func (l hostLab) wantCrashes(points []string) {
	l.t.Helper()
	wantWords(l.t, strings.Join(l.onEach("cat "+crashLog+" || true"), "\n"), points...)
}

// Each run covers three crash points, one on each host. A point that only one host is sure to reach is the
// exception.
func TestPatch_KilledAtEveryPoint(t *testing.T) {
	t.Parallel()
	l := newLoadedHostLab(t, crash100)
	l.rebootWith("systemd-run --on-active=2 --timer-property=AccuracySec=1ms systemctl reboot") // so that the member outlives its request
	var rounds [][]string
	var anywhere []string
	for _, name := range crash.HostTurnPoints() {
		for _, point := range []string{name + ":before", name + ":after"} {
			if name == "host-hand-over" || name == "host-fail" {
				rounds = append(rounds, []string{point, point, point})
			} else {
				anywhere = append(anywhere, point)
			}
		}
	}
	for points := range slices.Chunk(anywhere, 3) {
		rounds = append(rounds, slices.Repeat(points, 3)[:3])
	}
	for i, points := range rounds {
		l.step(strings.Join(slices.Compact(slices.Clone(points)), ","), func(t *testing.T, l hostLab) {
			l.armCrashes(points)
			version, boots, options := fmt.Sprintf("1.%d.1", i+1), l.boots(), ""
			if strings.HasPrefix(points[0], "host-fail") {
				broken := fmt.Sprintf("1.%d.0", i+1)
				l.publish(kvDeb(t, broken, "exits", ""))
				wantWords(t, l.theseus(1, patchNow+" --health-wait 5s"), "still installed: kv", "-> "+broken)
				l.wantOut(1)
				l.wantCrashes(points)
				options = " --ignore unhealthy"
			}
			l.publish(kvDeb(t, version, "", needsReboot))
			l.theseus(0, patchNow+options)
			l.wantPatched(version)
			l.wantReboots(boots, l.Hosts...)
			l.wantCrashes(points)
		})
	}
}

// dpkg keeps running when theseusd or the root helper is killed, or when the deadline passes.
func TestPatch_KilledInsideDpkg(t *testing.T) {
	t.Parallel()
	l := newLoadedHostLab(t, v100)
	for i, unit := range []string{"theseusd", "theseus-service-helper", ""} {
		l.step(cmp.Or(unit, "deadline"), func(t *testing.T, l hostLab) {
			version, options := fmt.Sprintf("1.%d.0", i+1), ""
			if unit == "" {
				options = shortDeadline
			}
			l.publish(kvDeb(t, version, "", ""))
			h := l.runUntilGate(patchNow+options, "postinst")
			dpkg := l.on(h, "pgrep -x dpkg")
			if unit == "" {
				l.awaitWaiting("has run for more than 1m, and is never killed")
			} else {
				l.killUnit(h, unit)
			}
			if now := l.on(h, "pgrep -x dpkg || true"); now != dpkg {
				t.Errorf("dpkg is process %q, and was %s", now, dpkg)
			}
			l.openGate("postinst")
			l.wantPatched(version)
			if hosts := l.hostsWith("configured"); len(hosts) != 3 {
				t.Errorf("kv was configured on %q", hosts)
			}
		})
	}
}

// killUnit kills every process of a unit, and waits until it runs again.
func (l hostLab) killUnit(h *lab.Host, unit string) {
	l.t.Helper()
	l.on(h, `id() { systemctl show `+unit+` --property InvocationID --value; }; before=$(id); systemctl kill --signal KILL `+unit+`
		until [ "$(id)" != "$before" ] && systemctl --quiet is-active `+unit+`; do sleep 0.2; done`)
}

// The helper dies together with the command that it runs.
func TestPatch_HelperKilled(t *testing.T) {
	t.Parallel()
	l := newLoadedHostLab(t, v100)
	for i, gate := range []string{"drain", "reboot", "undrain"} {
		l.step(gate, func(t *testing.T, l hostLab) {
			version, boots := fmt.Sprintf("1.%d.0", i+1), l.boots()
			l.publish(kvDeb(t, version, "", needsReboot))
			l.killUnit(l.runUntilGate(patchNow, gate), "theseus-service-helper")
			l.openGate(gate)
			l.wantPatched(version)
			l.wantReboots(boots, l.Hosts...)
		})
	}
}

func TestPatch_NoQuorum(t *testing.T) {
	t.Parallel()
	l := newLoadedHostLab(t, v100)
	members := func(l hostLab, verb string, except *lab.Host) {
		for _, h := range l.others(except) {
			l.on(h, "systemctl --no-block "+verb+" theseusd")
		}
		for _, h := range l.others(except) {
			l.on(h, "systemctl "+verb+" theseusd")
		}
	}
	l.step("before the start", func(t *testing.T, l hostLab) {
		l.publish(kvDeb(t, "1.0.1", "", needsReboot))
		members(l, "stop", l.Hosts[0])
		l.theseus(5, patchNow)
		members(l, "start", l.Hosts[0])
		l.wantVersions("kv", everywhere("1.0.0"))
		l.wantOut(0)
	})
	// The host that has the turn finishes its current step, but neither stops kv nor reboots while the other
	// members are down.
	for i, c := range []struct{ gate, last string }{{"drain", "at-drain"}, {"postinst", "configured"}, {"undrain", "undrain"}} {
		l.step(c.gate, func(t *testing.T, l hostLab) {
			version, boots := fmt.Sprintf("1.%d.0", i+1), l.boots()
			l.publish(kvDeb(t, version, "", needsReboot))
			h := l.runUntilGate(patchNow, c.gate)
			members(l, "stop", h)
			l.openGate(c.gate)
			l.awaitEvents(c.last, 1)
			l.wantStandstill()
			members(l, "start", h)
			l.wantPatched(version)
			l.wantReboots(boots, l.Hosts...)
		})
	}
}

// The power is cut at each gate in turn. At preinst dpkg has begun to unpack, and at postinst it has begun to
// configure.
func TestPatch_PowerCut(t *testing.T) {
	t.Parallel()
	l := newLoadedHostLab(t, v100)
	for i, gate := range powerCutGates {
		l.step(gate, func(t *testing.T, l hostLab) {
			version := fmt.Sprintf("1.%d.0", i+1)
			l.publish(kvDeb(t, version, "", needsReboot), notesDeb(version, ""))
			h := l.runUntilGate(patchNow, gate)
			check(t, h.PowerOff(testContext(t)))
			l.openGate(gate)
			boots := l.boots()
			check(t, h.PowerOn(testContext(t)))
			l.wantPatched(version)
			l.wantVersions("notes", everywhere(version))
			if gate == "reboot" || gate == "undrain" { // the host must not reboot again after the power cut
				l.wantReboots(boots, l.Hosts...)
			}
		})
	}
	l.step("twice inside dpkg", func(t *testing.T, l hostLab) {
		l.publish(kvDeb(t, "2.0.0", "", ""))
		h := l.runUntilGate(patchNow, "postinst")
		for cut := 1; cut <= 2; cut++ {
			l.awaitEvents("at-postinst", cut)
			check(t, h.PowerOff(testContext(t)))
			check(t, h.PowerOn(testContext(t)))
		}
		endsAs(t, l.awaitEnd(), model.OutcomeFailed, "interrupted twice", "dpkg --configure -a")
		l.wantOut(1)
		l.openGate("postinst")
		l.on(h, "dpkg --configure -a")
		l.awaitSettled()
		l.wantClean()
	})
}
