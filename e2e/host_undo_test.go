package e2e

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/theseusd/theseus/e2e/lab"
	"github.com/theseusd/theseus/model"
)

// packageState prints what an undo must bring back. The lab has taken units out of the boot.
const packageState = `dpkg --audit; dpkg --verify $PACKAGES | grep -v '\.wants' | sort || true; dpkg-query --show; apt-mark showauto`

// rebuild offers an update of one of Debian's packages from InstallDebian. change runs in its tree.
func (l hostLab) rebuild(name, suffix, change string) {
	l.t.Helper()
	check(l.t, l.apt.Rebuild(testContext(l.t), name, suffix, change))
}

// wantUndo checks that the last run has halted at its first host with this result, and returns that host's work.
func (l hostLab) wantUndo(result model.UndoResult) model.HostWork {
	l.t.Helper()
	went := slices.DeleteFunc(l.receipt().Members, func(m model.ReceiptMember) bool { return m.Step == model.StepWaiting })
	if len(went) != 1 || went[0].Host.Undo.Result != result {
		l.t.Fatalf("these hosts had a turn: %+v, want one with the result %q", went, result)
	}
	return *went[0].Host
}

func (l hostLab) wantAsBefore(script string, before []string) {
	l.t.Helper()
	for i, now := range l.onEach(script) {
		was, is := strings.Split(before[i], "\n"), strings.Split(now, "\n")
		for _, line := range slices.Concat(was, is) {
			if slices.Contains(was, line) != slices.Contains(is, line) {
				l.t.Errorf("%s differs in %q (present before: %v)", l.Hosts[i].Name, line, slices.Contains(was, line))
			}
		}
	}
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
	wantWords(t, unwrapped(l.theseus(7, patchNow+" --first n2")), "ssh.service", "and was undone", "still has etcd-server", "healthy again")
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
