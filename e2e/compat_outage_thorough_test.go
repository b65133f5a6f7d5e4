//go:build thorough

package e2e

import (
	"os"
	"slices"
	"testing"

	"github.com/theseusd/theseus/e2e/lab"
	"github.com/theseusd/theseus/e2e/released"
	"github.com/theseusd/theseus/store/fsm"
)

// release17 is the last release with one place for all upgrades, and with outages that no host observes.
var release17 = released.All[slices.IndexFunc(released.All, func(r released.Release) bool { return r.Level == fsm.DataLevel })]

// Release 1.7 has left an outage behind. This build keeps its holds and its backup, and has no proof against a start.
func TestRelease_LeftOutage(t *testing.T) {
	t.Parallel()
	l := newTillLab(t, buildOf(release17, v100.Version))
	for _, name := range []string{"theseus", "theseusd"} {
		check(t, os.Link(binaries(t, v100)+"/"+name, l.shared("new-"+name)))
	}
	failed, _ := failUndo(l)
	l.theseus(0, "system upgrade unstage")

	l.onEach("systemctl stop theseusd")
	for _, h := range l.Hosts {
		l.replaceHelper(h)
		l.replaceProgram(h, "/opt/theseus/bin/theseusd", "--no-block theseusd") // none is ready before the last has started
	}
	l.awaitHostsOnline()
	check(t, os.Rename(l.shared("new-theseus"), l.shared("bin/theseus")))
	l.awaitAllFeatures()
	l.wantHeld(l.Hosts...)
	wantWords(t, l.theseus(0, "status"), "needs you", "the data may no longer fit the old version")

	l.theseus(0, "system upgrade stage "+l.shared("till-"+failed.Version()+".zip"))
	wantRollbackOffer(t, l.theseus(6, "system upgrade rollback"), "writes")
	l.rollBack()
	l.wantServing(l.running)
	l.theseus(0, "system upgrade unstage")

	next, _ := l.ship(lab.TillRelease{}, 0, shipNow)
	l.wantServing(next)
}
