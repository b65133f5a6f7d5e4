//go:build thorough

package e2e

import (
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/theseusd/theseus/e2e/lab"
	"github.com/theseusd/theseus/e2e/released"
	"github.com/theseusd/theseus/model"
)

// The release sets the hosts up, and writes their host.yaml, registrations, frozen lists and journals. Then its programs
// are replaced one by one, because a host's root helper may be older or newer than its member.
func TestRelease_Hosts(t *testing.T) {
	t.Parallel()
	checkReleasedHosts(t, released.Newest())
}

// newReleasedHostLab returns hosts that a release has set up, with this build's programs at hand.
func newReleasedHostLab(t *testing.T, r released.Release) hostLab {
	l := newHostLab(t, buildOf(r, v100.Version))
	for _, name := range []string{"theseus", "theseusd"} {
		check(t, os.Link(binaries(t, v100)+"/"+name, l.shared("new-"+name)))
	}
	return l
}

func (l hostLab) awaitAllFeatures() {
	l.await("this build's protocol level", func() (bool, error) {
		all, err := askHosts[[]model.Feature](l, "/api/v3/features")
		return err == nil && !slices.ContainsFunc(all, func(f model.Feature) bool { return !f.Active }), err
	})
}

// replaceProgram installs this build's theseusd at a path, and restarts the unit that runs it.
func (l hostLab) replaceProgram(h *lab.Host, path, unit string) {
	l.t.Helper()
	l.on(h, "f="+path+"; cp /share/new-theseusd $f.new; chown --reference $f $f.new; mv $f.new $f; systemctl restart "+unit)
}

func (l hostLab) replaceMember(h *lab.Host) {
	l.replaceProgram(h, "/opt/theseus/bin/theseusd", "theseusd")
}

func (l hostLab) replaceHelper(h *lab.Host) {
	l.on(h, "install /share/new-theseus /usr/local/bin/theseus")
	l.replaceProgram(h, "/usr/lib/theseus/theseusd", "theseus-service-helper.service")
}

func checkReleasedHosts(t *testing.T, r released.Release) {
	l := newReleasedHostLab(t, r)
	l.onEach(`printf '%s\n' 'exclude: [notes]' 'after: /usr/local/bin/event after' >> /etc/theseus/host.yaml`)
	wantPatched := func(l hostLab, version string) {
		l.t.Helper()
		endsAs(l.t, l.awaitEnd(), model.OutcomeCompleted)
		l.wantOut(3)
		runsKV(l.t, l.kv, version, version, version)
		l.wantVersions("notes", everywhere("1.0.0"))
		if hosts := l.hostsWith("after"); len(hosts) != 3 {
			l.t.Errorf("the after command of host.yaml ran on %q", hosts)
		}
		l.wantClean()
	}

	var oldMember, oldHelper *lab.Host
	l.step("patch begun by the release", func(t *testing.T, l hostLab) {
		l.publish(kvDeb(t, "1.1.0", "", ""), notesDeb("1.1.0", ""))
		check(t, l.CloseGate("postinst"))
		wait := l.begin(l.Hosts[0], strings.Fields(patchNow)...)
		l.await("an installation", func() (bool, error) { return len(l.hostsWith("at-postinst")) > 0, nil })
		inTurn := l.host(l.hostsWith("at-postinst")[0])
		oldMember, oldHelper = l.others(inTurn)[0], l.others(inTurn)[1]
		l.publish(kvDeb(t, "1.2.0", "", needsReboot)) // not on the frozen lists
		l.replaceHelper(inTurn)
		l.replaceHelper(oldMember)
		l.replaceMember(inTurn)
		l.replaceMember(oldHelper)
		check(t, l.OpenGate("postinst"))
		wait(0)
		wantPatched(l, "1.1.0")
	})
	l.step("mixed programs", func(t *testing.T, l hostLab) {
		for _, via := range []*lab.Host{oldMember, oldHelper} {
			wantWords(t, l.begin(via, "host", "patch", "--dry-run")(0), "1.2.0")
		}
		boots := l.boots()
		l.theseus(0, patchNow)
		wantPatched(l, "1.2.0")
		l.wantReboots(boots, l.Hosts...)
	})
	l.step("maintenance begun by the release", func(t *testing.T, l hostLab) {
		l.theseus(0, "host maintenance enter "+oldMember.Name+" --reason update --stop")
		l.replaceMember(oldMember)
		l.theseus(0, "host maintenance exit "+oldMember.Name)
		l.wantOut(1)
	})
	l.step("released helper at the new level", func(t *testing.T, l hostLab) {
		check(t, os.Rename(l.shared("new-theseus"), l.shared("bin/theseus")))
		l.awaitAllFeatures()
		l.publish(kvDeb(t, "1.3.0", "", ""))
		l.theseus(0, patchNow)
		wantPatched(l, "1.3.0")
	})
	l.step("undo from the files of the released helper", func(t *testing.T, l hostLab) {
		l.on(oldHelper, "theseus host enable --undo")
		l.publish(kvDeb(t, "1.3.1", "", ""))
		l.theseus(0, patchNow+" --on "+oldHelper.Name)
		l.wantVersions("kv", onlyOn(oldHelper, "1.3.1", "1.3.0"))
		check(t, os.Link(l.shared("bin/theseus"), l.shared("new-theseus")))
		l.replaceHelper(oldHelper)
		l.theseus(0, "host undo --yes --probation 1s --on "+oldHelper.Name)
		runsKV(t, l.kv, "1.3.0", "1.3.0", "1.3.0")
	})
}
