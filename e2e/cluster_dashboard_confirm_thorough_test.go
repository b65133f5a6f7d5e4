//go:build thorough

package e2e

import (
	"strings"
	"testing"

	"github.com/theseusd/theseus/e2e/browser"
	"github.com/theseusd/theseus/e2e/lab"
)

func TestDashboard_StopAfterFinish(t *testing.T) {
	t.Parallel()
	c, b := newCluster(t, nil), newBrowser(t)
	other := colleague{t, c}
	p := dashboard(t, b, c.Members[0], browser.Desk, "admin", adminPassword(t, c))
	check(t, p.Drop(archive(t, v110), "Drop a package here"))
	check(t, p.Await("Start the upgrade to 1.1.0"))
	other.sends("POST", "system/upgrade/run", `{"probation":"0s","holdAfter":1,"hold":true}`)
	check(t, p.Visit("Now"))
	check(t, p.Await("The upgrade continues where it paused"))

	openDialog(t, p, "Stop and unstage")
	other.sends("POST", "system/upgrade/resume", "")
	check(t, p.Await("Every member runs 1.1.0"))

	wantOutdated(t, p, "Stop and unstage")
	wantWords(t, other.sends("GET", "system/upgrade/status?consistent=true", ""), `"rollback-possible":true`)
	openDialog(t, p, "Make 1.1.0 permanent and unstage it") // its request takes two commands
	check(t, p.Confirm("Make 1.1.0 permanent and unstage it"))
	check(t, p.Await("All 3 members run 1.1.0"))
}

func TestDashboard_PatchKeepsToConfirmedPlan(t *testing.T) {
	t.Parallel()
	l := bootHosts(t, v100, 1)
	publish := func(name, version string) {
		l.publish(lab.Deb{Name: name, Version: version, Files: map[string]string{"/usr/share/" + name + "/version": version}})
	}
	wantVersions := func(want string) {
		t.Helper()
		if got := strings.TrimSpace(l.on(l.Hosts[0], `dpkg-query -W -f '${Version} ' cart notes search`)); got != want {
			t.Errorf("cart, notes and search have the versions %s, want %s", got, want)
		}
	}
	l.publish(notesDeb("1.0.0", ""))
	publish("cart", "1.0.0")
	publish("search", "1.0.0")
	l.onEach("echo '" + lab.RepositorySource + `' > /etc/apt/sources.list
		theseus host enable; apt-get update -qq; apt-get install -y -qq notes cart search`)
	l.publish(notesDeb("1.1.0", ""))
	p := l.dashboard()
	check(t, p.Visit("Hosts"))
	check(t, p.Click("Patch the hosts"))
	check(t, p.Fill("probation", "0s"))
	must[string](t)(p.Value(`[...document.querySelectorAll("dialog details")].map((one) => one.open = true)`))
	check(t, p.Fill("ignore", "quorum"))
	check(t, p.Click("Dry run"))
	shows(t, p, "Start the patch of the hosts?")

	publish("cart", "1.1.0")
	check(t, p.Click("Start the patch"))
	shows(t, p, "The plan has changed", "cart")
	wantVersions("1.0.0 1.0.0 1.0.0")

	// A repeated run chooses its updates again. This one fails in its checks, once its start has been accepted.
	l.onEach(`echo 'APT::Update::Pre-Invoke {"if [ -e /run/seen ]; then exit 1; fi; touch /run/seen";};' > /etc/apt/apt.conf.d/99once`)
	closeWith(t, p, "Start the patch")
	shows(t, p, "Resume")
	l.onEach("rm /etc/apt/apt.conf.d/99once")
	publish("search", "1.1.0")
	publish("cart", "1.2.0")
	confirm(t, p, "Resume")
	check(t, p.Await("patch of the hosts: completed"))
	wantVersions("1.0.0 1.1.0 1.0.0")
	wantWords(t, l.theseus(0, "run show"), "cart, search", "came after the plan was confirmed")
}

func TestDashboard_RollbackWarnsOfData(t *testing.T) {
	t.Parallel()
	c, _ := newKV(t, nil)
	ctx, m, data := testContext(t), c.Members[0], newSharedData(t)
	check(t, c.Staged(ctx, m, kvPackage(t, "1.1.0", "", data.migrations())))
	check(t, c.Run(ctx, m, `{"probation":"0s","hold":true}`))
	migrationWhen(t, c, "fill", isAQuarterDone)
	p := dashboard(t, newBrowser(t), m, browser.Desk, "admin", adminPassword(t, c))

	openDialog(t, p, "Roll back to")

	wantWords(t, must[string](t)(p.Value(`document.querySelector("dialog").innerText`)), "the migrated data is not converted back")
	check(t, p.Confirm("Roll back to"))
	check(t, p.Await("was rolled back"))
}
