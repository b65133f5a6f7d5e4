package e2e

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/theseusd/theseus/e2e/lab"
	"github.com/theseusd/theseus/model"
)

const patchNow = "host patch --yes --probation 1s"

// The steps share one lab, and a client writes throughout.
func TestHosts_PatchAndMaintain(t *testing.T) {
	t.Parallel()
	l := newHostLab(t, v100)
	l.step("register", checkRegistration)
	l.step("list", checkHostList)
	underLoad(t, l.kv)
	l.step("harmless update", checkHarmlessUpdate)
	l.step("patch and reboot", checkPatchAndReboot)
	l.step("maintenance", checkHostMaintenance)
	l.step("broken update", checkBrokenUpdate)
	l.step("schedule", checkPatchSchedule)
	l.step("audit", checkAudit)
	l.step("package for the hosts", checkPackageForHosts)
	l.step("offline", checkOfflinePatch)
}

// One host undoes the lab's set-up, and repeats it.
func checkRegistration(t *testing.T, l hostLab) {
	h := l.Hosts[2]
	l.on(h, "theseus service release kv; rm /etc/theseus/host.yaml; cp /share/kv.yaml .")
	wantWords(t, l.on(h, "theseus service register kv.yaml --yes; theseus host enable --undo=false"), "kv: healthy", "registered kv in", "enabled: ")
}

// securityArchive gives a host a security archive that has none of its packages.
const securityArchive = `mkdir /srv/security; cd /srv/security
printf 'Package: other\nVersion: 1\nArchitecture: all\n' > Packages
printf 'Label: Lab-Security\nDate: %s\nSHA256:\n %s %s Packages\n' "$(date -Ru)" $(sha256sum < Packages | cut -c -64) $(wc -c < Packages) > Release
echo 'deb [trusted=yes] file:/srv/security ./' >> /etc/apt/sources.list`

func checkHostList(t *testing.T, l hostLab) {
	l.awaitHosts(func(all []model.Host) bool { return all[0].SecurityUnknown != "" })
	l.onEach(securityArchive)
	l.publish(notesDeb("1.0.1", ""))
	l.on(l.Hosts[0], "apt-get update -qq")
	l.on(l.Hosts[1], "apt-get update -qq; cp /opt/kv/kv /opt/kv/new; mv /opt/kv/new /opt/kv/kv")
	l.on(l.Hosts[2], "apt-mark hold notes; apt-get update -qq; "+needsReboot)

	all := l.awaitHosts(func(all []model.Host) bool {
		return all[0].Updates > 0 && len(all[1].NeedsRestart) > 0 && all[2].NeedsReboot == model.NeedYes && len(all[2].Packages) > 0
	})
	var got []string
	for _, h := range all {
		got = append(got, fmt.Sprint(h.Name, " ", h.Enabled, " ", h.Updates, " ", h.NeedsReboot, " ", h.NeedsRestart))
	}
	if want := []string{"n1 true 1 no []", "n2 true 1 no [kv]", "n3 true 0 yes []"}; !slices.Equal(got, want) {
		t.Errorf("the hosts are %q, want %q", got, want)
	}
	wantWords(t, l.theseus(0, "host list"), "restart: kv (kv)", "0, 1 left", "reboot: /run/reboot-required exists", "theseus")

	l.on(l.Hosts[1], "systemctl restart kv")
	l.on(l.Hosts[2], "apt-mark unhold notes; rm /run/reboot-required")
}

func checkHarmlessUpdate(t *testing.T, l hostLab) {
	const processes = "systemctl show kv theseusd --property InvocationID"
	l.publish(notesDeb("1.1.0", ""))
	before, boots := l.onEach(processes), l.boots()
	wantWords(t, l.theseus(0, "host patch --dry-run"), "notes", "1.1.0")
	l.wantVersions("notes", everywhere("1.0.0"))

	l.theseus(0, patchNow)
	l.wantVersions("notes", everywhere("1.1.0"))
	l.wantReboots(boots)
	if now := l.onEach(processes); !slices.Equal(now, before) {
		t.Errorf("a service was restarted: %q, before %q", now, before)
	}
	if s := l.awaitEnd(); len(l.events()) > 0 || len(s.HandOvers) > 0 {
		t.Errorf("kv saw %q, and the cluster's leader moved by %v", l.events(), s.HandOvers)
	}
}

func checkPatchAndReboot(t *testing.T, l hostLab) {
	const bootID = "cat /proc/sys/kernel/random/boot_id"
	l.publish(kvDeb(t, "1.1.0", "", needsReboot))
	check(t, l.Each(testContext(t), "apt-get update -qq"))
	l.awaitHosts(func(all []model.Host) bool {
		return !slices.ContainsFunc(all, func(h model.Host) bool {
			return h.Updates != 1 || h.NeedsReboot != model.NeedNo || len(h.NeedsRestart) > 0 || h.State != ""
		})
	})
	before, boots := l.onEach(bootID), l.boots()

	wantWords(t, l.theseus(0, "host patch --dry-run"), "1 package, restart of kv")
	l.theseus(0, patchNow) // the CLI keeps following the run while its member's host reboots
	s := l.awaitEnd()
	endsAs(t, s, model.OutcomeCompleted, "patched, rebooted")
	l.wantOut(3)
	l.wantReboots(boots, l.Hosts...)
	if led := l.hostsWith("stop-as-leader"); len(led) > 0 || len(l.hostsWith("hand-over")) == 0 {
		t.Errorf("kv's leader was not moved by a hand-over: %q", l.events())
	}
	if len(s.HandOvers) == 0 {
		t.Error("the cluster's leader was not moved by a hand-over")
	}
	runsKV(t, l.kv, "1.1.0", "1.1.0", "1.1.0")
	l.wantClean()

	r, now := l.receipt(), l.onEach(bootID)
	if r.Hosts == nil || !r.Hosts.Patch || r.Outcome != model.OutcomeCompleted || len(r.Members) != 3 {
		t.Fatalf("the receipt says %+v", r)
	}
	for _, m := range r.Members {
		i, w := slices.Index(l.Hosts, l.host(m.Name)), m.Host
		if w == nil || !reflect.DeepEqual(w.Packages, []model.PackageChange{{Name: "kv", From: "1.0.0", To: "1.1.0"}}) ||
			!w.Reboot || w.Before.ID != before[i] || w.After.ID != now[i] || now[i] == before[i] {
			t.Errorf("the receipt has %+v for %s, which went from boot %s to %s", w, m.Name, before[i], now[i])
		}
	}
}

func checkHostMaintenance(t *testing.T, l hostLab) {
	instance := must[*lab.KVHost](t)(l.kv.Leader(testContext(t)))
	h := l.host(instance.Name)
	other := l.others(h)[0]
	for range 2 {
		l.theseus(0, "host maintenance enter "+h.Name+" --reason new-disk --stop")
	}
	if state := l.on(h, "systemctl is-active kv || true"); state != "inactive" || len(l.hostsWith("stop-as-leader")) > 0 {
		t.Errorf("kv is %s after %q", state, l.events())
	}
	wantWords(t, l.theseus(6, "host maintenance enter "+other.Name+" --reason second --wait 1s"), h.Name+" is in maintenance", "new-disk")
	wantWords(t, l.theseus(6, "host reboot --yes "+other.Name), h.Name+" is in maintenance")
	wantWords(t, l.theseus(0, "host list"), "in maintenance by admin (new-disk)")
	l.await("the status to name the maintenance", func() (bool, error) {
		out, err := l.Hosts[2].Run(testContext(t), "theseus status -o table")
		return strings.Contains(out, h.Name+" is in maintenance by admin"), errors.Join(err, errors.New(out))
	})

	for range 2 {
		l.theseus(0, "host maintenance exit "+h.Name)
	}
	must[string](t)(instance.Ask(testContext(t), "GET", "/ready", ""))
	if out := l.wantOut(1); out[0] != h {
		t.Errorf("%s went out, not %s", out[0].Name, h.Name)
	}
}

func checkBrokenUpdate(t *testing.T, l hostLab) {
	l.publish(kvDeb(t, "1.2.0", "exits", ""), notesDeb("1.2.0", ""))
	// Either the start or the health check notices the exit.
	wantWords(t, unwrapped(l.theseus(1, patchNow)),
		"kv.service has failed", "still installed: kv 1.1.0 -> 1.2.0, notes 1.1.0 -> 1.2.0")
	first := l.wantOut(1)[0]
	endsAs(t, l.awaitEnd(), model.OutcomeFailed, first.Name, "kv")
	l.wantVersions("kv", onlyOn(first, "1.2.0", "1.1.0"))

	l.wantWithheld("kv")
	wantWords(t, l.theseus(0, "host patch --dry-run --ignore unhealthy"), "withheld")

	// The next patch fixes the service, and begins with the unhealthy host.
	l.publish(kvDeb(t, "1.2.1", "", ""))
	wantWords(t, l.theseus(6, patchNow), "kv is not healthy")
	l.on(first, "test -e /var/lib/kv/drained")
	l.theseus(0, patchNow+" --ignore unhealthy")
	l.wantOut(3)
	runsKV(t, l.kv, "1.2.1", "1.2.1", "1.2.1")
	l.wantClean()
}

// Only n2 has an update, because a scheduled patch has the default probation.
func checkPatchSchedule(t *testing.T, l hostLab) {
	l.publish(notesDeb("1.3.0", ""))
	for _, h := range l.others(l.Hosts[1]) {
		l.on(h, "apt-get update -qq; apt-get install -y -qq notes")
	}
	now := time.Now().UTC()
	l.begin(l.Hosts[0], "host", "schedule", now.Add(-time.Hour).Format("15:04-")+now.Add(time.Hour).Format("15:04 UTC"))(0)
	status := awaitAnswer(l, "/api/v3/hosts/schedule", func(s model.PatchScheduleStatus) bool { return s.Last != nil })
	if status.Last.Upgrade == "" {
		t.Fatalf("the schedule was refused: %s", status.Last.Refusal)
	}
	endsAs(t, l.awaitEnd(), model.OutcomeCompleted, "n2: patched", "n1, n3: no updates")
	l.wantVersions("notes", everywhere("1.3.0"))
	if r := l.receipt(); !strings.Contains(r.StagedBy, "schedule") {
		t.Errorf("the receipt names %q as the origin of the patch", r.StagedBy)
	}
	l.theseus(0, "host schedule off")
	l.theseus(3, "host schedule")
}

// offlinePackage builds a package of debs, and signs it with the shared key.
func (l hostLab) offlinePackage(debs ...lab.Deb) (file string) {
	dir := l.t.TempDir()
	for _, d := range debs {
		must[string](l.t)(d.Build(testContext(l.t), dir+"/debs"))
	}
	l.begin(l.Hosts[0], "package", "build", "--debs", dir+"/debs", "--key", l.shared("packages.key"), "-o", dir+"/patches.zip")(0)
	return dir + "/patches.zip"
}

// The members trust the key that `theseus setup` has made. The hosts pin a different key at first.
func checkOfflinePatch(t *testing.T, l hostLab) {
	l.on(l.Hosts[0], "cp -p packages.key* /share; theseus package keygen --key /share/other.key")
	check(t, l.Each(testContext(t), "rm -r /etc/apt/sources.list /var/lib/apt/lists/*; theseus host enable --trusted-key /share/other.key.pub"))
	kv, library, unrelated := kvDeb(t, "1.4.0", "", ""), lab.Deb{Name: "kv-library", Version: "1.0.0"}, lab.Deb{Name: "unrelated", Version: "1.0.0"}
	kv.Depends = library.Name
	good, damaged := l.offlinePackage(kv, library, unrelated), t.TempDir()+"/damaged.zip"
	content := must[[]byte](t)(os.ReadFile(good))
	check(t, os.WriteFile(damaged, bytes.Replace(content, []byte("Package: unrelated"), []byte("Package: Unrelated"), 1), 0o644))

	wantWords(t, l.theseus(1, patchNow+" "+good), "host enable --trusted-key")
	check(t, l.Each(testContext(t), "theseus host enable --trusted-key /share/packages.key.pub"))
	wantWords(t, l.theseus(6, patchNow+" "+damaged), "unrelated")
	wantWords(t, l.theseus(1, patchNow+" "+l.offlinePackage(kv)), library.Name, "add the missing debs")
	l.wantOut(0)

	l.theseus(0, patchNow+" "+good)
	l.wantOut(3)
	runsKV(t, l.kv, "1.4.0", "1.4.0", "1.4.0")
	l.wantVersions(library.Name, everywhere("1.0.0"))
	l.onEach("! dpkg --status unrelated")
	l.wantClean()
}
