//go:build thorough

package e2e

import (
	"fmt"
	"strings"
	"testing"

	"github.com/theseusd/theseus/e2e/browser"
)

func (l hostLab) dashboard() *browser.Page {
	t := l.t
	front := l.api.Dashboard(l.Hosts[0])
	t.Cleanup(front.Close)
	p := must[*browser.Page](t)(newBrowser(t).Open(front.URL+"/", browser.Desk))
	t.Cleanup(p.Close)
	logInAt(t, p, "admin", l.password)
	return p
}

// watchPatch confirms the plan of a patch, and opens the view that has its steps.
func watchPatch(t *testing.T, p *browser.Page) {
	t.Helper()
	check(t, p.Confirm("Start the patch"))
	check(t, p.AwaitView("Now"))
	check(t, p.Visit("Ship"))
}

func TestDashboard_FloatingAddress(t *testing.T) {
	t.Parallel()
	l := newPatroniLab(t, builder.SmallPatroniRoot)
	p := l.dashboard()
	check(t, p.Visit("Estate"))
	shows(t, p, "Floating addresses")
	for _, h := range l.Hosts {
		if address := strings.TrimSpace(l.on(h, `ip -o address show eth0 | sed -n 's|.*inet \(.*\)/32.*|\1|p'`)); address != "" {
			shows(t, p, h.Name+" has "+address)
		}
	}
	check(t, p.Visit("Hosts"))
	shows(t, p, "floating address")
	showsOnce(t, p, "floating address")
	check(t, p.Visit("Ship"))
	shows(t, p, "Theseus follower", "leads ")
}

func TestDashboard_Undo(t *testing.T) {
	t.Parallel()
	l := newDoorLab(t)
	p := l.dashboard()
	l.publish(doorDeb("1-1", "#!/bin/false\n"))
	check(t, p.Visit("Hosts"))
	planRun(t, p, "Patch the hosts")
	shows(t, p, "can undo 1 package")
	watchPatch(t, p)
	shows(t, p, "old versions reinstalled: door")
	check(t, p.Visit("Hosts"))
	shows(t, p, "on the old versions")

	l.publish(doorDeb("1-2", fmt.Sprintf(doorScript, 2222)))
	l.theseus(0, patchNow)
	shows(t, p, "patch of the hosts: completed")
	check(t, p.Press("Undo this patch"))
	shows(t, p, "takes back the patch of")
	check(t, p.Click("Start the undo"))
	check(t, p.Await("undo of a patch: completed"))
	l.wantVersions("door", everywhere("1"))
}

func TestDashboard_Patch(t *testing.T) {
	t.Parallel()
	l := newHostLab(t, v100)
	p := l.dashboard()

	l.publish(notesDeb("1.1.0", ""))
	check(t, p.Visit("Hosts"))
	planRun(t, p, "Patch the hosts")
	shows(t, p, "Start the patch of the hosts?", "It cannot be undone.", "notes security unknown\t1.0.0 → 1.1.0")
	l.wantVersions("notes", everywhere("1.0.0"))
	watchPatch(t, p)
	check(t, p.Await("The last run was a patch of the hosts"))
	l.wantVersions("notes", everywhere("1.1.0"))
	check(t, p.Visit("History"))
	shows(t, p, "Changed packages", "notes security unknown\t1.0.0 → 1.1.0\tn1, n2, n3")

	l.publish(notesDeb("1.1.1", ""))
	l.on(l.Hosts[0], "mkdir debs; cp /share/apt/notes_1.1.1_all.deb debs; cp packages.key.pub /share; theseus package build --debs debs --key packages.key -o /share/patches.zip")
	l.onEach("theseus host enable --trusted-key /share/packages.key.pub")
	check(t, p.Visit("Upgrade"))
	check(t, p.Choose(l.shared("patches.zip")))
	shows(t, p, "An offline patch of the hosts is staged")
	hides(t, p, "Start the patch")
	planRun(t, p, "Plan the offline patch")
	shows(t, p, "Start the offline patch of the hosts?", "notes security unknown\t1.1.0 → 1.1.1")
	watchPatch(t, p)
	check(t, p.Await("The last run was a patch of the hosts"))
	l.wantVersions("notes", everywhere("1.1.1"))

	l.publish(notesDeb("1.2.0", `echo 'E: <b>no</b> room' >&2; exit 1`))
	check(t, p.Visit("Hosts"))
	planRun(t, p, "Patch the hosts")
	watchPatch(t, p)
	shows(t, p, "The patch failed on", "<b>no</b> room", "Changed packages", "Planned packages")
	hides(t, p, "Roll back")
	check(t, p.Visit("Hosts"))
	shows(t, p, "had no turn", "Pending updates", "notes security unknown\t1.1.1 → 1.2.0")
	checkPagePolicy(t, p)
}
