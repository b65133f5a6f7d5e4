//go:build thorough

package e2e

import (
	"testing"
	"time"

	"github.com/theseusd/theseus/model"
)

func TestPatchSchedule_MirrorAway(t *testing.T) {
	t.Parallel()
	l := newHostLab(t, v100)
	l.publish(notesDeb("1.1.0", needsReboot))
	l.on(l.Hosts[1], "echo 'deb [trusted=yes] http://127.0.0.1:1/ ./' > /etc/apt/sources.list.d/away.list")
	now, boots := time.Now().UTC(), l.boots()
	window := now.Add(-time.Hour).Format("15:04-") + now.Add(time.Hour).Format("15:04 UTC")
	l.theseus(0, "host schedule "+window+" --no-reboot --probation 1s --exclude n3")

	type entry struct{ Outcome model.Outcome }
	const history = "/api/v3/system/upgrade/history"
	awaitAnswer(l, history, func(all []entry) bool { return len(all) == 3 })
	l.wantVersions("notes", onlyOn(l.Hosts[0], "1.1.0", "1.0.0"))
	l.on(l.Hosts[1], "rm /etc/apt/sources.list.d/away.list")
	all := awaitAnswer(l, history, func(all []entry) bool { return all[0].Outcome == model.OutcomeCompleted })
	if r := l.receipt(); len(all) != 3 || r.Number != 3 {
		t.Errorf("the history is %v, with %d receipts: want n1's patch, the first retry, and the success", all, r.Number)
	}
	l.wantVersions("notes", onlyOn(l.Hosts[2], "1.0.0", "1.1.0"))
	l.wantReboots(boots)
}
