//go:build thorough

package e2e

import (
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/theseusd/theseus/e2e/lab"
	"github.com/theseusd/theseus/model"
)

const rebootNow = "host reboot --yes --probation 1s"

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
