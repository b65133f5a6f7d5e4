//go:build thorough

package e2e

import (
	"os"
	"testing"
	"time"

	"github.com/theseusd/theseus/e2e/lab"
	"github.com/theseusd/theseus/model"
)

// openWindow sets a schedule with n1 as its first host, whose window is open for some more hours.
func (l hostLab) openWindow(hours time.Duration) {
	now := time.Now().UTC()
	window := now.Add(-time.Minute).Format("15:04") + "-" + now.Add(hours*time.Hour).Format("15:04") + " UTC"
	l.on(l.Hosts[0], "theseus host schedule '"+window+"' --first n1 --bake 60s --probation 1s --no-reboot")
}

func TestCatchUp_KeptDownloads(t *testing.T) {
	t.Parallel()
	l := newBareHostLab(t, v100)
	check(t, l.InstallIdle(testContext(t), l.apt, lab.IdleCluster{Service: "app", Name: "all", Hosts: []string{"n1", "n2", "n3"}, Budget: 1}))
	l.awaitHealthy("app")
	l.onEach("theseus host enable --undo")
	l.publish(lab.IdleDeb("app", "1.0.1", ""))
	l.openWindow(1)
	l.awaitNewestRun(model.RunBaking)
	l.theseus(0, "run pause")
	awaitAnswer(l, "/api/v3/hosts/updates?package=app", func(all model.HostUpdates) bool {
		return len(all.Updates) == 1 && all.Updates[0].State == model.UpdateProven
	})
	l.theseus(0, "run stop")

	l.publish(lab.IdleDeb("app", "1.0.2", ""))
	check(t, os.Remove(l.shared("apt/app_1.0.1_all.deb")))
	l.openWindow(2)
	runs := awaitAnswer(l, runsPath, func(all []model.Run) bool { return all[0].State == model.RunBaking })
	l.theseus(0, "run stop")
	l.wantVersions("app", onlyOn(l.Hosts[0], "1.0.2", "1.0.1"))
	l.theseus(0, "run undo --yes --probation 1s "+runs[1].ID)
	l.wantVersions("app", onlyOn(l.Hosts[0], "1.0.2", "1.0.0"))
}
