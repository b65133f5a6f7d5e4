//go:build thorough

package e2e

import (
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/theseusd/theseus/e2e/lab"
	"github.com/theseusd/theseus/model"
)

const (
	rebootNow = "host reboot --yes --probation 1s"
	// shortDeadline is for tests that wait for the deadline to expire. The checks before the first turn must fit into it.
	shortDeadline = " --deadline 1m"
)

func TestReboot_HostDoesNotReturn(t *testing.T) {
	t.Parallel()
	l := newLoadedHostLab(t, v100)
	// loseHost returns once the alarm is raised.
	loseHost := func(t *testing.T, l hostLab) *lab.Host {
		h := l.runUntilGate(rebootNow+shortDeadline, "reboot")
		check(t, h.CutLink(testContext(t)))
		l.openGate("reboot")
		l.awaitWaiting(h.Name+" has not returned within 1m", "theseus host give-up "+h.Name)
		return h
	}
	l.step("it comes back late", func(t *testing.T, l hostLab) {
		boots := l.boots()
		h := loseHost(t, l)
		l.wantStandstill()
		l.wantOut(1)
		check(t, h.MendLink(testContext(t)))
		l.wantPatched("1.0.0")
		l.wantReboots(boots, l.Hosts...)
	})
	l.step("it is given up", func(t *testing.T, l hostLab) {
		boots := l.boots()
		h := loseHost(t, l)
		other := l.others(h)[0]
		l.begin(other, "host", "give-up", h.Name)(0)
		endsAs(t, l.awaitEnd(), model.OutcomeFailed, h.Name, "given up")
		wantWords(t, l.begin(other, strings.Fields(rebootNow)...)(6), h.Name, "does not answer")
		check(t, h.MendLink(testContext(t)))
		l.awaitSettled()
		l.wantOut(1)
		l.wantReboots(boots, h)
	})
}

func TestReboot_FailsIfBootIDIsUnchanged(t *testing.T) {
	t.Parallel()
	l := newLoadedHostLab(t, v100)
	l.rebootWith("[ -e /run/once ] || { touch /run/once; systemctl restart --no-block theseusd; }") // a restarted daemon must not count as a reboot
	boots := l.boots()
	l.startRun(rebootNow + shortDeadline)
	endsAs(t, l.awaitEnd(), model.OutcomeFailed, "the reboot did not happen", "boot ID is unchanged")
	l.awaitSettled()
	l.wantOut(1)
	l.wantReboots(boots)
}

func TestReboot_StillNeededAfterwards(t *testing.T) {
	t.Parallel()
	l := newLoadedHostLab(t, v100)
	l.onEach(`mkdir /etc/systemd/system/kv.service.d; printf '[Service]\nExecStartPre=` + needsReboot + `\n' > /etc/systemd/system/kv.service.d/flag.conf
		systemctl daemon-reload; ` + needsReboot)
	boots := l.boots()
	wantWords(t, l.theseus(1, rebootNow+" --if-needed"), "still needs a reboot after its reboot", "/run/reboot-required")
	l.awaitSettled()
	l.wantStandstill()
	l.wantReboots(boots, l.wantOut(1)...)
}

func TestReboot_WaitsForServiceToCatchUp(t *testing.T) {
	t.Parallel()
	l := newLoadedHostLab(t, v100)
	boots := l.boots()
	h := l.runUntilGate(rebootNow, "reboot")
	check(t, os.WriteFile(l.shared("behind-"+h.Name), nil, 0o644))
	l.openGate("reboot")
	l.await("the reboot", func() (bool, error) { return !slices.Equal(l.boots(), boots), nil })
	l.awaitEvents("behind", len(l.hostsWith("behind"))+20)
	if s := l.awaitWaiting(h.Name); len(claims(s)) != 1 || len(l.hostsWith("undrain")) > 0 {
		t.Errorf("%q have had a turn, and kv saw %q", claims(s), l.events())
	}
	check(t, os.Remove(l.shared("behind-"+h.Name)))
	l.wantPatched("1.0.0")
	l.wantReboots(boots, l.Hosts...)
}

// The update may have broken that host, so the others wait for an operator.
func TestPatch_MemberRemovedDuringItsTurn(t *testing.T) {
	t.Parallel()
	l := newLoadedHostLab(t, v100)
	l.publish(notesDeb("1.1.0", "gate postinst"))
	h := l.runUntilGate(patchNow, "postinst")
	l.on(h, "systemctl stop theseusd")
	l.openGate("postinst")
	l.wantStandstill()
	l.wantVersions("notes", onlyOn(h, "1.1.0", "1.0.0"))
	l.begin(l.others(h)[0], "system", "ha", "remove", h.Name)(0)
	endsAs(t, l.awaitEnd(), model.OutcomeFailed, h.Name, "removed from the cluster")
	l.wantVersions("notes", onlyOn(h, "1.1.0", "1.0.0"))
	l.wantWithheld("notes")
	l.begin(l.others(h)[0], strings.Fields(patchNow+" --no-reboot --ignore failed-update")...)(0)
	endsAs(t, l.awaitEnd(), model.OutcomeCompleted)
	l.wantVersions("notes", everywhere("1.1.0"))
}

func TestPatch_PackagePromptsOrFailsToInstall(t *testing.T) {
	t.Parallel()
	l := newLoadedHostLab(t, v100)
	l.step("changed configuration file", func(t *testing.T, l hostLab) {
		l.onEach("echo mine > /etc/notes.conf")
		l.publish(notesDeb("1.1.0", ""))
		l.theseus(0, patchNow)
		l.wantVersions("notes", everywhere("1.1.0"))
		if got := l.onEach("cat /etc/notes.conf"); !slices.Equal(got, []string{"mine", "mine", "mine"}) {
			t.Errorf("the configuration files hold %q", got)
		}
	})
	l.step("question", func(t *testing.T, l hostLab) {
		l.publish(kvDeb(t, "1.1.0", "", "echo Convert the data?; read answer"))
		wantWords(t, l.theseus(1, patchNow), "dpkg: error processing package kv", "post-installation script subprocess returned error exit status 1", "kv 1.0.0 -> 1.1.0")
		first := l.wantOut(1)[0]
		l.wantVersions("kv", onlyOn(first, "1.1.0", "1.0.0"))
		wantWords(t, l.theseus(6, patchNow), first.Name, "the package kv is half-configured")
	})
}

func TestPatch_LockOrInhibitorHeld(t *testing.T) {
	t.Parallel()
	l := newLoadedHostLab(t, v100)
	l.step("apt's lock", func(t *testing.T, l hostLab) {
		l.publish(kvDeb(t, "1.1.0", "", ""))
		first := l.runUntilGate(patchNow, "undrain") // all hosts have their downloads by now
		l.closeGate("lock")
		for _, h := range l.others(first) {
			l.on(h, "systemd-run apt-get -o 'DPkg::Pre-Invoke::=/usr/local/bin/gate lock' --yes install --reinstall notes")
		}
		l.awaitEvents("at-lock", 2)
		l.openGate("undrain")
		l.awaitWaiting("apt's lock is held by process", "(apt-get)")
		l.wantOut(1)
		l.openGate("lock")
		l.wantPatched("1.1.0")
	})
	l.step("shutdown inhibitor", func(t *testing.T, l hostLab) {
		h, boots := l.Hosts[1], l.boots()
		l.closeGate("backup")
		l.on(h, "systemd-run systemd-inhibit --what=shutdown --who=backup --why=copying gate backup")
		l.awaitEvents("at-backup", 1)
		l.startRun(rebootNow + " " + h.Name)
		l.awaitWaiting(`"backup"`, "inhibits the shutdown", "copying")
		l.wantOut(0)
		l.openGate("backup")
		endsAs(t, l.awaitEnd(), model.OutcomeCompleted)
		l.wantReboots(boots, h)
	})
}

func TestPatch_WindowCloses(t *testing.T) {
	t.Parallel()
	l := newLoadedHostLab(t, v100)
	l.publish(kvDeb(t, "1.1.0", "", needsReboot))
	now := time.Now().UTC()
	closes, reopens := now.Add(time.Minute), now.Add(2*time.Minute)
	span := func(from, to time.Time) string { return from.Format("15:04:05-") + to.Format("15:04:05 UTC") }
	l.closeGate("postinst")
	wait := l.begin(l.Hosts[0], append(strings.Fields(patchNow), "--window", span(now.Add(-time.Hour), closes)+"; "+span(reopens, now.Add(time.Hour)))...)
	l.awaitEvents("at-postinst", 1)
	time.Sleep(time.Until(closes))
	l.openGate("postinst")
	if s := l.awaitWaiting("window"); s.InStep("done") != 1 {
		t.Errorf("%d hosts are done while the window is closed", s.InStep("done"))
	}
	wait(0)
	var claimed []time.Time
	for _, line := range l.wantPatched("1.1.0").Transcript {
		if stamp, _, _ := strings.Cut(line, " "); strings.HasSuffix(line, ": claimed") {
			claimed = append(claimed, must[time.Time](t)(time.Parse(time.RFC3339, stamp)))
		}
	}
	if len(claimed) != 3 || claimed[1].Before(reopens.Truncate(time.Second)) {
		t.Errorf("the turns began at %v, and the window opened again at %v", claimed, reopens)
	}
}

// The test uses stand-ins that have the paths and settings of the two Debian packages.
func TestHostList_WarnsOfOtherUpdaters(t *testing.T) {
	t.Parallel()
	l := newHostLab(t, v100)
	const periodic, restart = "/etc/apt/apt.conf.d/20auto-upgrades", "/etc/needrestart/needrestart.conf"
	l.publish(lab.Deb{Name: "updaters", Version: "1", Files: map[string]string{
		"/usr/bin/unattended-upgrade": "#!/bin/sh\n",
		periodic:                      "APT::Periodic::Unattended-Upgrade \"1\";\nUnattended-Upgrade::Automatic-Reboot \"true\";\n",
		"/usr/sbin/needrestart":       "#!/bin/sh\n",
		restart:                       "$nrconf{restart} = 'a';\n",
	}})
	l.on(l.Hosts[1], "apt-get update -qq; apt-get install -y -qq updaters")
	l.awaitHosts(func(all []model.Host) bool { return len(all[1].Warnings) == 2 })
	wantWords(t, l.theseus(0, "host list"), "n2: unattended-upgrades may restart services and reboot", "--take-over",
		"n2: needrestart restarts services", restart)

	l.on(l.Hosts[1], `sed -i 's/"1"/"0"/' `+periodic+`; sed -i "s/'a'/'l'/" `+restart)
	l.awaitHosts(func(all []model.Host) bool { return !all[1].Offline && len(all[1].Warnings) == 0 })
}
