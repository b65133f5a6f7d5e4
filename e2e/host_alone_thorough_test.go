//go:build thorough

package e2e

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/theseusd/theseus/e2e/lab"
	"github.com/theseusd/theseus/internal/testrig/needs"
	"github.com/theseusd/theseus/model"
)

// scheduledLab has a schedule whose window is always open. A later end makes it a new opening.
type scheduledLab struct {
	hostLab
	options string
	closes  time.Time
}

// openWindow returns once the schedule has started a run in a new opening.
func (l *scheduledLab) openWindow() {
	l.t.Helper()
	if l.closes.IsZero() {
		l.closes = time.Now().UTC().Add(5 * time.Hour).Truncate(time.Minute)
	}
	l.closes = l.closes.Add(time.Minute)
	l.theseus(0, "host schedule "+l.closes.Add(-8*time.Hour).Format("15:04-")+l.closes.Format("15:04 UTC ")+l.options)
	l.awaitSlowly("the schedule's start", func() bool {
		s, _ := askHosts[model.PatchScheduleStatus](l.hostLab, "/api/v3/hosts/schedule")
		return s.Last != nil && s.Last.Closes == l.closes.Format(time.RFC3339) && s.Last.Upgrade != ""
	})
}

// awaitSlowly leaves the CPU to the hosts, and has time for many runs.
func (l *scheduledLab) awaitSlowly(what string, holds func() bool) {
	l.t.Helper()
	for began := time.Now(); !holds(); time.Sleep(time.Second) {
		if time.Since(began) > time.Hour {
			l.t.Fatalf("still waiting for %s:\n%s", what, l.theseus(0, "run list")+l.theseus(0, "host schedule"))
		}
	}
}

// awaitPatch waits until the newest regular patch is in a state, and returns its ID.
func (l *scheduledLab) awaitPatch(state string) (id string) {
	l.t.Helper()
	l.awaitSlowly("a patch that is "+state, func() bool {
		s, _ := askHosts[model.PatchScheduleStatus](l.hostLab, "/api/v3/hosts/schedule")
		if s.Last == nil {
			return false
		}
		id = s.Last.Upgrade
		run, _ := askHosts[model.Run](l.hostLab, "/api/v3/runs/"+id)
		return run.Title == "patch of the hosts" && string(run.State) == state
	})
	return id
}

// awaitLine waits for a text in the status of a run.
func (l *scheduledLab) awaitLine(id, text string) {
	l.t.Helper()
	l.awaitSlowly(text, func() bool {
		p, _ := askHosts[struct{ Params lab.Status }](l.hostLab, "/api/v3/runs/"+id+"/status")
		return strings.Contains(strings.Join(p.Params.Transcript, "\n"), text)
	})
}

// duringBake plays events in the next bake. A pause stands for the days until production's window.
func (l *scheduledLab) duringBake(events func(id string)) {
	l.t.Helper()
	l.openWindow()
	id := l.awaitPatch("baking")
	l.curl("/api/v3/runs/"+id+"/pause", "-X", "POST")
	events(id)
}

func (l *scheduledLab) endPause(id string) { l.curl("/api/v3/runs/"+id+"/resume", "-X", "POST") }

// etcdRegresses makes a build that no longer starts once /etc/late exists.
const etcdRegresses = `sed -i '/^ExecStart=/i ExecStartPre=/usr/bin/test ! -e /etc/late' $(find . -name etcd.service)`

func toolDeb(version string) lab.Deb { return lab.Deb{Name: "tool", Version: version} }

// n1 to n3 are the etcd of staging, and n4 to n6 that of production. The person's commands go through sudo.
func TestStock_LeftAlone(t *testing.T) {
	t.Parallel()
	needs.Root(t)
	root := must[string](t)(builder.StockRoot(installContext(t)))
	l := &scheduledLab{hostLab: bootRoot(t, root, 6), options: "--first env=staging --bake 20s --parallel 10 --probation 1s --deadline 2m"}
	e := must[*lab.EtcdEstate](t)(l.InstallEtcdEstate(testContext(t), root, binaries(t, v100)))
	l.apt, l.api, l.password = e.Apt, e.Admin, e.Password
	l.publish(notesDeb("1.0.0", ""), toolDeb("1"))
	check(t, l.Each(testContext(t), "theseus host enable --take-over; apt-get update -qq; apt-get install -y -qq notes tool"))
	l.theseus(0, "host label n1 n2 n3 env=staging")
	l.theseus(0, "host label n4 n5 n6 env=production")
	var writers []*lab.Traffic
	for _, cluster := range e.Clusters {
		writers = append(writers, lab.StartTraffic(t.Context(), lab.EtcdWriter(l.Dial, cluster.Addresses("2379"))))
	}

	for _, event := range []func(){l.badBesideGood, l.disturbedBake, l.regression, l.productionOff, l.reimaged} {
		event()
		l.theseus(0, "run list")
		l.awaitCalls()
	}
	l.restored()

	for i, w := range writers {
		w.Stop()
		for _, h := range e.Clusters[i].Hosts {
			if lost := w.Lost(l.on(h, "etcdctl --command-timeout 5m get --prefix --keys-only ''")); len(lost) > 0 || len(w.Acknowledged) == 0 {
				t.Errorf("of %d acknowledged writes, %s lacks %d", len(w.Acknowledged), h.Name, len(lost))
			}
		}
		t.Logf("cluster %d has acknowledged %d writes", i, len(w.Acknowledged))
	}
}

func (l *scheduledLab) offerEtcd(change string) (suffix string) {
	return must[string](l.t)(l.apt.OfferEtcd(testContext(l.t), change))
}

func (l *scheduledLab) badBesideGood() {
	bad := l.offerEtcd(lab.EtcdPanics)
	l.publish(notesDeb("1.1.0", ""))
	l.openWindow()
	l.awaitPatch("completed")
	l.wantVersions("notes", everywhere("1.1.0"))
	l.wantWithheld("etcd-server")
	l.onEach("! dpkg-query --show etcd-server | grep " + bad + "$")
}

// disturbedBake has a stop by hand, a host that is off beyond the deadline, and unattended-upgrades in production.
func (l *scheduledLab) disturbedBake() {
	l.publish(notesDeb("1.2.0", ""))
	l.duringBake(func(id string) {
		n2, n3, n4 := l.Hosts[1], l.Hosts[2], l.Hosts[3]
		l.sudo(n2, "systemctl stop etcd", 0)
		l.awaitLine(id, "the bake waits: n2: etcd was stopped")
		time.Sleep(30 * time.Second) // the outage outlasts the bake, and the time after which a fault would fail it
		l.sudo(n2, "systemctl start etcd", 0)
		l.awaitLine(id, "the bake goes on")

		l.switchOff(n3)
		l.on(n4, `echo 'Unattended-Upgrade::Origins-Pattern { "site=*"; };' > /etc/apt/apt.conf.d/99everything
			apt-get update -qq; /usr/lib/apt/apt.systemd.daily install; dpkg-query --show notes | grep 1.1.0`)
		l.awaitCalls("bake/"+id, "paused/"+id)
		l.switchOn(n3)
		l.endPause(id)
	})
	l.awaitPatch("completed")
	l.wantVersions("notes", everywhere("1.2.0"))
	l.wantWithheld("etcd-server")
}

func (l *scheduledLab) switchOff(h *lab.Host) {
	l.on(h, "systemctl stop theseusd etcd")
	check(l.t, h.PowerOff(testContext(l.t)))
}

func (l *scheduledLab) switchOn(h *lab.Host) {
	check(l.t, h.PowerOn(testContext(l.t)))
	check(l.t, h.MendLink(testContext(l.t)))
}

// regression has an urgent fix in the bake, after which staging loses its quorum, and still has its way back.
func (l *scheduledLab) regression() {
	desk := l.Hosts[0]
	l.offerEtcd(etcdRegresses)
	l.publish(notesDeb("1.3.0", ""))
	var fixed string
	l.duringBake(func(id string) {
		l.publish(toolDeb("2"))
		l.sudo(desk, "theseus host patch --only tool --yes --parallel 10 --probation 1s", 0)
		l.wantVersions("tool", everywhere("2"))
		l.on(l.Hosts[3], "dpkg-query --show notes | grep 1.2.0")

		for _, h := range l.Hosts[:3] {
			l.on(h, "touch /etc/late; pkill -KILL -x etcd")
		}
		call := l.awaitCalls("ill/" + id)[0]
		fixed = l.offerEtcd("true")
		l.sudo(desk, call.Command+" --yes", 0)
	})
	l.awaitPatch("completed")
	l.onEach("dpkg-query --show etcd-server | grep " + fixed + "$")
	l.wantVersions("notes", everywhere("1.3.0"))
	l.wantVersions("tool", everywhere("2"))
	l.wantWithheld("etcd-server", "etcd-server")
}

// productionOff has a host that misses a whole opening. Its etcd cannot spare another host meanwhile.
func (l *scheduledLab) productionOff() {
	n6 := l.Hosts[5]
	l.publish(notesDeb("1.4.0", ""))
	l.switchOff(n6)
	l.openWindow()
	l.awaitLine(l.awaitPatch("baking"), "the bake is over")
	l.awaitCalls()
	l.switchOn(n6)
	l.awaitPatch("completed")
	l.wantCatchUp(n6, "1.4.0", "3")
}

// wantCatchUp checks that a host gets a version of notes in the next opening, before a new version of tool has baked.
func (l *scheduledLab) wantCatchUp(h *lab.Host, notes, tool string) {
	l.publish(toolDeb(tool))
	l.duringBake(func(id string) {
		l.on(h, "dpkg-query --show notes | grep "+notes+"; ! dpkg-query --show tool | grep "+tool)
		l.endPause(id)
	})
	l.awaitPatch("completed")
}

func (l *scheduledLab) reimaged() {
	n6 := l.Hosts[5]
	l.on(n6, wipeMember+"rm /etc/theseus/host.yaml")
	l.sudo(n6, strings.TrimPrefix(l.on(l.Hosts[0], "theseus setup 2>/dev/null"), "sudo "), 0)
	wantWords(l.t, l.theseus(0, "host list --on env=production"), "n6")
	l.publish(notesDeb("1.5.0", ""))
	l.openWindow()
	l.awaitPatch("completed")
	l.wantVersions("notes", onlyOn(n6, "1.4.0", "1.5.0"))
	l.sudo(n6, "theseus host enable --undo --take-over", 0)
	l.wantCatchUp(n6, "1.5.0", "4")
}

func (l *scheduledLab) restored() {
	n1 := l.Hosts[0]
	l.on(n1, "cd; echo http://127.0.0.1:9/ | theseus notify set ops --url-file - --secret-out ops.key; theseus backup create --to saved")
	l.onEach(wipeMember)
	l.on(n1, `cd; rm -rf .config/theseus; find /opt /usr/local -name .theseusd.owner -delete
		theseus setup; theseus backup restore saved --yes`)
	theseus := "THESEUS_KEY='admin:" + l.password + "' theseus -o table "
	for command, want := range map[string]string{
		"status || true": "notifications (ops)", "host schedule": "env=staging", "host list --on env=staging": "n1", "host withhold": "etcd-server",
	} {
		wantWords(l.t, l.on(n1, theseus+command), want)
	}
}

// One update among Debian's real ones is bad. n3 is staging, and n2 is production.
func TestStock_GoodUpdatesPassBadOne(t *testing.T) {
	badLibrary := doorModule("2")
	badLibrary.Files["/usr/share/perl5/Door.pm"] = "die"
	badLibrary.Files["/DEBIAN/postinst"] = "#!/bin/sh\nsystemctl restart door\n"
	for name, c := range map[string]struct {
		bad, etcd, healthy string
		library            lab.Deb
		windows            int // for staging; production follows one later
	}{
		"the unit's own": {"etcd-server", lab.EtcdPanics, "true", doorModule("2"), 1},
		"a library":      {"libdoor", "true", "true", badLibrary, 2},
		"no link":        {"notes", "true", "dpkg-query --show notes | grep 1.0.0", doorModule("2"), 2},
	} {
		t.Run(name, func(t *testing.T) {
			stock := newStockLab(t)
			l := &scheduledLab{hostLab: stock.hostLab, options: "--on n2,n3 --first n3 --bake 1s --probation 1s --health-wait 30s"}
			l.publish(notesDeb("1.0.0", ""), doorDeb("1", fmt.Sprintf(doorScript, 2222)), doorModule("1"))
			l.onEach("apt-get update -qq; apt-get install -y -qq notes door")
			l.onEach(fmt.Sprintf(`echo 'healthy: "%s"' >> /etc/theseus/host.yaml`, c.healthy))
			l.publish(notesDeb("1.1.0", ""), c.library)
			stock.offerRealUpdates(c.etcd)
			for range c.windows {
				l.openWindow()
				l.awaitPatch("completed")
				l.theseus(0, "run list")
			}
			l.wantWithheld(c.bad)
			l.on(l.Hosts[1], "apt-get update -qq; apt-get -o Dir::Etc::preferencesparts=/dev/null --simulate dist-upgrade | grep '^1 upgraded, 0 newly installed'")
		})
	}
}
