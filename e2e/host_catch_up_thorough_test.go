//go:build thorough

package e2e

import (
	"os"
	"testing"
	"time"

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
	l.publish(toolDeb("1"))
	l.onEach("apt-get update -qq; apt-get install -y -qq tool; theseus host enable --undo")
	l.publish(toolDeb("2"))
	l.openWindow(1)
	l.awaitNewestRun(model.RunBaking)
	l.theseus(0, "run pause")
	awaitAnswer(l, "/api/v3/hosts/updates?package=tool", func(all model.HostUpdates) bool {
		return len(all.Updates) == 1 && all.Updates[0].State == model.UpdateProven
	})
	l.theseus(0, "run stop")

	l.publish(toolDeb("3"))
	check(t, os.Remove(l.shared("apt/tool_2_all.deb")))
	l.openWindow(2)
	runs := awaitAnswer(l, runsPath, func(all []model.Run) bool { return all[0].State == model.RunBaking })
	l.theseus(0, "run stop")
	l.wantVersions("tool", onlyOn(l.Hosts[0], "3", "2"))
	l.theseus(0, "run undo --yes --probation 1s "+runs[1].ID)
	l.wantVersions("tool", onlyOn(l.Hosts[0], "3", "1"))
}
