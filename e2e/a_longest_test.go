package e2e

import (
	"testing"

	"github.com/theseusd/theseus/e2e/lab"
)

// This file sorts first, and holds the longest test. Go nearly always resumes the first parallel test at once,
// and the others in any order.

// Only n3 gets the updates, which take minutes on each host.
func TestStock_FirstPatch(t *testing.T) {
	t.Parallel()
	l := newStockLab(t)
	desk, h := l.Hosts[0], l.Hosts[2]
	l.on(h, ubuntuDefaults)
	l.on(h, ordinaryLife)
	check(t, h.StayLoggedIn(t.Context()))
	l.offerRealUpdates(lab.EtcdNeedsReboot)
	boots := l.boots()

	l.sudo(desk, "theseus host patch --yes --on n3", 0)

	wantNoWarning(t, l.awaitEnd().Final)
	l.wantReboots(boots, h)
	l.on(h, nothingPending)
	l.awaitOn(h, "for work in backup login cron; do grep $work /share/life; done")
}
