//go:build thorough

package e2e

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/theseusd/theseus/e2e/lab"
	"github.com/theseusd/theseus/internal/testrig/crash"
	"github.com/theseusd/theseus/model"
)

// Every old deb is repacked.
func TestUndo_DebiansUpdates(t *testing.T) {
	t.Parallel()
	l, ctx := bootHosts(t, v100, 1), testContext(t)
	h, series := l.Hosts[0], lab.OnDebian("15", "17")
	names := strings.Fields(`libc6 libc-bin libc-l10n locales openssl systemd libsystemd0 libsystemd-shared libudev1 nginx nginx-common
		openssh-server openssh-client openssh-sftp-server libpq5 postgresql-` + series + " postgresql-client-" + series +
		lab.OnDebian(" libssl3", " libssl3t64 openssl-provider-legacy"))
	offer := must[lab.DebianPatch](t)(l.InstallDebian(ctx, must[string](t)(builder.HostRoot(ctx)), l.apt, nil, names))
	t.Logf("Debian offers %s to %s", offer.Oldest, offer.Newest)
	const sql = "cd /; runuser -u postgres -- psql -Atc "
	l.on(h, `echo '# mine' | tee -a /etc/nginx/nginx.conf /etc/ssh/sshd_config /etc/ssl/openssl.cnf /etc/systemd/journald.conf
		apt-get clean; systemctl daemon-reload; systemctl enable --now ssh nginx postgresql@`+series+`-main
		echo 'healthy: pg_isready' > /etc/theseus/host.yaml; theseus host enable --undo; `+sql+"'create table rows as select 1'")
	const state = "PACKAGES=; " + packageState + "; systemctl is-active ssh nginx; pg_isready; md5sum /etc/ssh/sshd_config"
	const options = " --yes --probation 1s --restart-others --ignore unprotected"
	before := l.onEach(state)

	l.theseus(0, "host patch"+options)
	l.on(h, offer.Installed()+"; "+sql+"'insert into rows values (2)'")
	l.theseus(0, "host undo"+options)
	l.wantAsBefore(state, before)
	if work := l.receipt().Members[0].Host; len(work.Packages) == 0 || strings.Contains(fmt.Sprint(work.Warnings), "mode") {
		t.Errorf("the undo has done %+v", work)
	}
	wantWords(t, l.on(h, sql+"'select count(*) from rows'"), "2")
}

func TestUndo_NewSeriesStays(t *testing.T) {
	t.Parallel()
	l, ctx := bootHosts(t, v100, 1), testContext(t)
	must[lab.DebianPatch](t)(l.InstallDebian(ctx, must[string](t)(builder.HostRoot(ctx)), l.apt, []string{"etcd-server"}, nil))
	l.onEach("systemctl daemon-reload; systemctl start etcd; theseus host enable --undo")
	l.rebuild("etcd-server", "u1", `sed -i 's/^Version: .*/Version: 3.9.0/' DEBIAN/control; printf '#!/bin/false\n' > usr/bin/etcd`)
	for code, command := range []string{"host patch --dry-run", patchNow} {
		wantWords(t, unwrapped(l.theseus(code, command+" --ignore unprotected")), "no undo of etcd-server (the step from series 3.")
	}
	wantWords(t, unwrapped(l.theseus(1, "host undo --yes --ignore unhealthy")), "no undo of etcd-server")
	l.wantVersions("etcd-server", everywhere("3.9.0"))
}

// undoLab offers broken builds of kv to hosts that keep their old versions.
type undoLab struct {
	hostLab
	builds int
}

const brokenPatch = patchNow + " --on n2"

func newUndoLab(t *testing.T, build lab.Build) *undoLab {
	l := newLoadedHostLab(t, build)
	l.onEach("theseus host enable --undo")
	return &undoLab{hostLab: l}
}

// try runs a step with a new broken update, after which every host must have the old version. postinst is a line of its script.
func (u *undoLab) try(name, postinst string, test func(*testing.T, hostLab)) {
	u.step(name, func(t *testing.T, l hostLab) {
		u.builds++
		l.publish(kvDeb(t, fmt.Sprint("1.0.", u.builds), "exits", postinst))
		test(t, l)
		l.awaitSettled()
		l.wantVersions("kv", everywhere("1.0.0"))
		l.wantOut(1)
		l.wantClean()
	})
}

func TestUndo_KilledAtEveryPoint(t *testing.T) {
	t.Parallel()
	u := newUndoLab(t, crash100)
	for _, name := range append(crash.UndoPoints(), "host-fail") {
		for _, point := range []string{name + ":before", name + ":after"} {
			u.try(point, "", func(t *testing.T, l hostLab) {
				points := slices.Repeat([]string{point}, 3)
				l.armCrashes(points)
				l.theseus(7, brokenPatch)
				l.wantCrashes(points)
			})
		}
	}
}

// The broken update closes each gate, so that only its undo waits there.
func TestUndo_PowerCut(t *testing.T) {
	t.Parallel()
	u := newUndoLab(t, v100)
	for _, gate := range []string{"drain", "preinst", "postinst", "undrain"} {
		u.try(gate, "touch /share/gate-"+gate, func(t *testing.T, l hostLab) {
			wait := l.begin(l.Hosts[0], strings.Fields(brokenPatch)...)
			h := l.awaitEvents("at-"+gate, 1)
			check(t, h.PowerOff(testContext(t)))
			l.openGate(gate)
			check(t, h.PowerOn(testContext(t)))
			wait(7)
		})
	}
	u.try("twice inside dpkg", "touch /share/gate-postinst", func(t *testing.T, l hostLab) {
		wait := l.begin(l.Hosts[0], strings.Fields(brokenPatch)...)
		for cut := 1; cut <= 2; cut++ {
			h := l.awaitEvents("at-postinst", cut)
			check(t, h.PowerOff(testContext(t)))
			check(t, h.PowerOn(testContext(t)))
		}
		wantWords(t, unwrapped(wait(8)), "interrupted twice", "dpkg --configure -a")
		l.wantUndo(model.UndoFailed)
		l.openGate("postinst")
		l.theseus(0, "host undo --yes --probation 1s --on n2 --ignore unhealthy")
	})
}

// A library has no script that would restart its users.
func TestUndo_OtherUnit(t *testing.T) {
	t.Parallel()
	l := bootHosts(t, v100, 1)
	l.publish(doorDeb("1", fmt.Sprintf(doorScript, 2222)), doorModule("1"))
	l.onEach("echo '" + lab.RepositorySource + `' > /etc/apt/sources.list; apt-get update -qq; apt-get install -y -qq door
		printf '%s\n' 'healthy: grep -q :08AE /proc/net/tcp' 'before: event before' 'after: event after' > /etc/theseus/host.yaml
		theseus host enable --undo`)
	l.awaitOn(l.Hosts[0], "grep -q :08AE /proc/net/tcp")
	for i, c := range [][2]string{{"die", ""}, {"exit", ""}, {"sleep", ""}, {"1", "false"}, {"die", needsReboot}} {
		module := doorModule(fmt.Sprint(i + 2))
		module.Files = map[string]string{"/usr/share/perl5/Door.pm": c[0], "/DEBIAN/postinst": "#!/bin/sh\n" + c[1]}
		l.publish(module)
		l.clearEvents()
		l.theseus(7, patchNow+" --restart-others --health-wait 30s")
		if events := fmt.Sprint(l.events()); events != "[{n1 before} {n1 after}]" {
			t.Errorf("%q: the commands of host.yaml ran as %s", c, events)
		}
	}
}

func TestUndo_BrokenUnit(t *testing.T) {
	t.Parallel()
	u := newUndoLab(t, v100)
	const unit, reload = " /usr/lib/systemd/system/kv.service", "; systemctl daemon-reload; exit"
	for name, postinst := range map[string]string{"invalid": "sed -i /ExecStart/p" + unit, "missing": "rm" + unit} {
		u.try(name, postinst+reload, func(_ *testing.T, l hostLab) { l.theseus(7, brokenPatch+" --health-wait 1m") })
	}
}

// The update is bad only on the second host, and the third has the patch before it.
func TestUndo_PartialRun(t *testing.T) {
	t.Parallel()
	l := newUndoLab(t, v100)
	l.publish(kvDeb(t, "1.0.1", "", ""))
	l.theseus(0, patchNow)
	l.publish(kvDeb(t, "1.0.2", "", "[ $(hostname) = n2 ] || { echo cannot migrate; exit 1; }"))
	wantWords(t, unwrapped(l.theseus(7, patchNow+" --first n2 --on n2,n3")), "cannot migrate")
	wantWords(t, unwrapped(l.theseus(0, "run why")), "theseus run undo", "reinstall the old versions on n2")
	wantWords(t, unwrapped(l.theseus(0, "host undo --dry-run")), "2 different patches", "add --on n2")
	l.theseus(0, "host undo --yes --probation 1s --on n2")
	l.wantVersions("kv", everywhere("1.0.1"))
	wantWords(t, unwrapped(l.theseus(0, "host undo --dry-run")), "this undo takes back an earlier one")
}

// The update leaves the old process running, and a program that cannot start.
func TestUndo_SeriesAllowedLater(t *testing.T) {
	t.Parallel()
	l := newDoorLab(t)
	broken := doorDeb("2", fmt.Sprintf(doorScript, 2222))
	broken.Files["/DEBIAN/postinst"] = "#!/bin/sh\nchmod -x /usr/bin/door; systemctl daemon-reload\n"
	l.publish(broken)
	wantWords(t, unwrapped(l.theseus(1, patchNow)), "door is not executable", "undo-any-series")
	const undo = "host undo --yes --probation 1s --ignore unhealthy"
	wantWords(t, unwrapped(l.theseus(1, undo)), "nothing would go back")
	l.onEach("echo 'undo-any-series: [door]' >> /etc/theseus/host.yaml")
	l.theseus(0, undo)
	l.wantVersions("door", everywhere("1"))
}

func TestUndo_NamesChangedConfiguration(t *testing.T) {
	t.Parallel()
	l := newDoorLab(t)
	next := doorDeb("1-1", "#!/bin/sh\ngrep good /etc/door && exec sleep infinity\n")
	next.Files["/etc/door"] = "good"
	next.Files["/DEBIAN/conffiles"] = "/etc/door\n"
	l.publish(next)
	l.onEach("apt-get update -qq; apt-get install -y -qq door; chown daemon /etc/door")
	next.Version = "1-2"
	next.Files["/DEBIAN/preinst"] = "#!/bin/sh\necho bad > /etc/door\n"
	l.publish(next)
	wantWords(t, unwrapped(l.theseus(8, patchNow)), "kept/config: /etc/door")
}

// The new etcd passes its turns, and later fails on all hosts.
func TestUndo_LostQuorum(t *testing.T) {
	t.Parallel()
	l, ctx := newBareHostLab(t, v100), testContext(t)
	packages := []string{"etcd-server", "etcd-client"}
	must[lab.DebianPatch](t)(l.InstallDebian(ctx, must[string](t)(builder.HostRoot(ctx)), l.apt, packages, nil))
	check(t, l.Each(ctx, l.EtcdSettings(2*time.Second)+
		"systemctl daemon-reload; systemctl start etcd; theseus service register --yes; theseus host enable --undo"))
	l.awaitHealthy("etcd")
	const state = "dpkg-query --show 'etcd*'; etcdctl get key"
	l.on(l.Hosts[0], "etcdctl put key value")
	before := l.onEach(state)
	l.rebuild("etcd-client", "u1", "true")
	l.rebuild("etcd-server", "u1", `sed -i '/^ExecStart=/i ExecStartPre=/usr/bin/test ! -e /share/late' $(find . -name etcd.service)`)
	wantWords(t, unwrapped(l.theseus(6, patchNow+" --only etcd-server,ectd")), "no host has the package ectd")
	l.theseus(0, patchNow+" --only etcd-server")
	l.onEach("apt list --upgradable | grep etcd-client")

	l.onEach("touch /share/late; ! systemctl restart etcd")
	l.theseus(0, "host undo --yes --probation 1s --ignore unhealthy --parallel 1")
	l.wantAsBefore(state, before)
}

// The old debs of Debian's etcd and sshd are in no repository and no cache. Both have edited configuration files, and ucf
// manages sshd_config.
func TestHosts_Undo(t *testing.T) {
	t.Parallel()
	l, ctx := newBareHostLab(t, v100), testContext(t)
	packages := []string{"etcd-server", "etcd-client", "openssh-server"}
	must[lab.DebianPatch](t)(l.InstallDebian(ctx, must[string](t)(builder.HostRoot(ctx)), l.apt, packages, nil))
	check(t, l.Each(ctx, l.EtcdSettings(5*time.Second)+`echo '# mine' | tee -a /etc/default/ssh /etc/ssh/sshd_config
		apt-get clean; systemctl daemon-reload; systemctl start etcd ssh; theseus service register --yes; theseus host enable`))
	for _, h := range l.Hosts {
		l.walkOn(h, undoWalk, "1")
	}
	l.awaitHealthy("etcd")
	const edits = "md5sum /etc/default/{etcd,ssh} /etc/ssh/sshd_config; systemctl is-active etcd ssh"
	const state = "PACKAGES='etcd-server openssh-server'; " + packageState + "; ls /etc/ssh/sshd_config.d; " + edits
	before, edited := l.onEach(state), l.onEach(edits)
	writer := lab.StartTraffic(ctx, lab.EtcdWriter(l.Dial, l.Addresses("2379")))

	l.rebuild("etcd-server", "u1", lab.EtcdPanics)
	l.walk(undoWalk, "2")
	l.walk(undoWalk, "3")
	l.wantUndo(model.Undone)
	l.walk(undoWalk, "4")
	l.wantAsBefore(state, before)

	const newDefaults = "echo '# new' | tee -a etc/default/* usr/share/openssh/sshd_config || true"
	l.rebuild("etcd-server", "u2", newDefaults)
	l.rebuild("openssh-server", "u1", "f=etc/ssh/sshd_config.d/new.conf; echo 'Bogus yes' > $f; echo /$f >> DEBIAN/conffiles")
	wantWords(t, unwrapped(l.theseus(7, patchNow+" --first n2")), "ssh.service", "and was undone", "still installed: etcd-server", "healthy again")
	l.wantUndo(model.Undone)
	l.theseus(0, "host undo --yes --probation 1s --on n2")
	l.wantAsBefore(state, before)

	l.rebuild("etcd-server", "u3", newDefaults)
	l.rebuild("openssh-server", "u2", newDefaults)
	now := time.Now().UTC()
	l.theseus(0, "host schedule "+now.Add(-time.Hour).Format("15:04-")+now.Add(time.Hour).Format("15:04 UTC")+" --probation 1s")
	awaitAnswer(l, "/api/v3/hosts/schedule", func(s model.PatchScheduleStatus) bool { return s.Last != nil })
	endsAs(t, l.awaitEnd(), model.OutcomeCompleted)
	l.wantAsBefore(edits, edited)

	l.walk(undoWalk, "5")
	l.wantAsBefore(state, before)
	wantWords(t, unwrapped(l.theseus(0, "host patch --dry-run")), "nothing to do", "withheld")

	writer.Stop()
	for _, keys := range l.onEach("etcdctl --command-timeout 1m get --prefix --keys-only ''") {
		if lost := writer.Lost(keys); len(lost) > 0 || len(writer.Acknowledged) == 0 {
			t.Errorf("of %d acknowledged writes, these were lost: %q", len(writer.Acknowledged), lost)
		}
	}
}

func TestUndo_SuspectsAndForward(t *testing.T) {
	t.Parallel()
	l := newDoorLab(t)
	notes := func(version string) lab.Deb { return lab.Deb{Name: "notes", Version: version} }
	picky := func(version, check string) lab.Deb {
		d := doorDeb(version, fmt.Sprintf(doorScript, 2222))
		d.Files["/usr/lib/systemd/system/door.service"] += "[Service]\nExecStartPre=" + check + "\n"
		return d
	}
	l.publish(notes("1"), picky("1-1", "/usr/bin/test ! -e /var/converted"))
	l.onEach("apt-get update -qq; apt-get install -y -qq notes door")

	// The unit is dead by the time that its library is looked for.
	module := doorModule("2")
	module.Files["/usr/share/perl5/Door.pm"] = "die"
	l.publish(module, notes("2"))
	wantWords(t, unwrapped(l.theseus(7, patchNow+" --restart-others")), "The update of libdoor", "1 update undone; still installed: notes")

	// The old postinst fails, since its daemon refuses the new data.
	l.publish(notes("3"), picky("1-2", "/usr/bin/touch /var/converted"))
	l.theseus(0, patchNow)
	wantWords(t, unwrapped(l.theseus(8, "host undo --yes --probation 1s")), "with the old version: door")
	l.wantVersions("door", everywhere("1-2"))
	l.wantVersions("notes", everywhere("2"))
}

// The update renames a unit, and adds another.
func TestUndo_RenamedUnit(t *testing.T) {
	t.Parallel()
	l := newDoorLab(t)
	const state = "find /etc/systemd/system -type l; systemctl is-active door gate bell || true"
	before := l.onEach(state)
	const units = "/usr/lib/systemd/system/"
	next := doorDeb("1-1", fmt.Sprintf(doorScript, 2222))
	next.Files[units+"gate.service"] = next.Files[units+"door.service"]
	next.Files[units+"bell.service"] = strings.Replace(next.Files[units+"door.service"], "door", "sleep infinity", 1)
	delete(next.Files, units+"door.service")
	next.Files["/DEBIAN/preinst"] = "#!/bin/sh\nsystemctl disable --now door\n"
	next.Files["/DEBIAN/postinst"] = `#!/bin/sh
		for unit in gate.service bell.service; do
			if deb-systemd-helper was-enabled $unit; then deb-systemd-helper enable $unit; fi
			systemctl daemon-reload; systemctl is-enabled $unit && systemctl start $unit
		done`
	l.publish(next)
	l.onEach("rm /var/lib/dpkg/info/door.postinst; apt-get clean") // it would enable the old unit
	l.theseus(0, patchNow)
	l.theseus(0, "host undo --yes --probation 1s")
	l.wantAsBefore(state, before)

	next.Version = "1-2"
	l.publish(next)
	l.theseus(0, patchNow)
	l.onEach("systemctl is-enabled gate; systemctl is-enabled bell")
}
