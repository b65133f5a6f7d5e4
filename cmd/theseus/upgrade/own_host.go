package upgrade

import (
	"os"
	"slices"
	"strings"

	"github.com/theseusd/theseus/client"
	"github.com/theseusd/theseus/model"
)

// ownReboot returns the row of the host that this command runs on, if the run is going to reboot it.
func ownReboot(u client.Upgrade) (row client.Node, found bool) {
	boot, err := os.ReadFile("/proc/sys/kernel/random/boot_id")
	if err != nil || u.Over() { // a system without that file is no host
		return row, false
	}
	ahead := []model.Step{model.StepWaiting, model.StepClaimed, model.StepDraining, model.StepLeaving}
	for _, n := range u.Nodes {
		if n.Host != nil && n.Host.Reboot && n.Host.Before.ID == strings.TrimSpace(string(boot)) && slices.Contains(ahead, model.Step(n.Step)) {
			return n, true
		}
	}
	return row, false
}

// ownRebootNote announces that reboot, which may close the terminal before the command can say anything. It may return "".
func ownRebootNote(u client.Upgrade) string {
	own, found := ownReboot(u)
	if !found {
		return ""
	}
	return own.Name + " is this host, so its reboot ends this command; afterwards: " + commandFor(u, "status") + " --follow"
}
