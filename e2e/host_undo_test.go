package e2e

import (
	"fmt"
	"slices"
	"strings"
	"testing"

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

func TestUndo_DuringBake(t *testing.T) {
	t.Parallel()
	l := newHostLab(t, v100)
	l.onEach("theseus host enable --undo")
	l.publish(kvDeb(t, "1.0.1", "", ""))
	wait := l.begin(l.Hosts[0], strings.Fields(patchNow+" --first n2 --bake 24h")...)
	l.awaitHosts(func(all []model.Host) bool { return all[1].State == "bakes" })
	l.theseus(0, "host undo --yes --probation 1s --on n2")
	wantWords(t, unwrapped(wait(1)), "during the bake: kv 1.0.1 was undone")
	l.wantVersions("kv", everywhere("1.0.0"))
}

// newDoorLab returns one host that runs door, and keeps its old versions by default.
func newDoorLab(t *testing.T) hostLab {
	l := bootHosts(t, v100, 1)
	l.publish(doorDeb("1", fmt.Sprintf(doorScript, 2222)), doorModule("1"))
	l.onEach("echo '" + lab.RepositorySource + `' > /etc/apt/sources.list; apt-get update -qq; apt-get install -y -qq door
		theseus host enable`)
	return l
}
