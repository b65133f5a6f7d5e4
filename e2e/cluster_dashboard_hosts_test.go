package e2e

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/theseusd/theseus/e2e/browser"
	"github.com/theseusd/theseus/e2e/lab"
)

const bootIDFile = "/proc/sys/kernel/random/boot_id"

// withPretendedReboot enables a member's host below its service-root, where it needs a reboot. The reboot
// command only writes a new boot id there, unless the file stuck exists.
func withPretendedReboot(m *lab.Member) error {
	for name, text := range map[string]string{
		"/etc/theseus/host.yaml":    `reboot: cd "$THESEUS_ROOT" && if [ ! -e stuck ]; then rm -f run/reboot-required; cat /proc/sys/kernel/random/uuid > .` + bootIDFile + "; fi",
		bootIDFile:                  "first",
		"/run/reboot-required":      "",
		"/run/reboot-required.pkgs": "<i>libc6</i>",
	} {
		if err := os.MkdirAll(filepath.Dir(m.Root()+name), 0o755); err != nil {
			return err
		}
		if err := os.WriteFile(m.Root()+name, []byte(text), 0o644); err != nil {
			return err
		}
	}
	return lab.WithServices(m)
}

// planRun opens the dialog of a patch or a reboot, and asks for the dry run.
func planRun(t *testing.T, p *browser.Page, button string) {
	t.Helper()
	check(t, p.Click(button))
	check(t, p.Type("probation", "0s"))
	check(t, p.Click("Dry run"))
}

func TestDashboard_Hosts(t *testing.T) {
	t.Parallel()
	c, b := newCluster(t, func(p *lab.Plan) { p.Prepare = withPretendedReboot }), newBrowser(t)
	wantRebooted := func(want ...bool) {
		t.Helper()
		for i, m := range c.Members {
			if id := string(must[[]byte](t)(os.ReadFile(m.Root() + bootIDFile))); (id != "first") != want[i] {
				t.Errorf("%s has the boot id %q; rebooted: want %t", m.Name, id, want[i])
			}
		}
	}
	p := dashboard(t, b, c.Members[0], browser.Desk, "admin", adminPassword(t, c))
	check(t, p.Visit("Hosts"))
	shows(t, p, "reboot: <i>libc6</i>", "n1, n2, n3: the updates are unknown", "there is no patch schedule")

	planRun(t, p, "Patch the hosts")
	shows(t, p, "The patch cannot start", "cannot patch its host")
	hides(t, p, "Start the patch")
	check(t, p.Click("Cancel"))

	planRun(t, p, "Reboot n2")
	shows(t, p, "Start the reboot of n2?", "It cannot be undone.")
	wantRebooted(false, false, false)
	check(t, p.Click("Start the reboot"))
	check(t, p.Await("reboot of the hosts: completed"))
	wantRebooted(false, true, false)

	check(t, os.WriteFile(c.Members[2].Root()+"/stuck", nil, 0o644))
	check(t, p.Visit("Hosts"))
	planRun(t, p, "Reboot n3")
	check(t, p.Click("Start the reboot"))
	shows(t, p, "The way of the updates", "rebooting")
	hides(t, p, "Drop a package here", "follower", "log index")
	check(t, p.Visit("Ship"))
	shows(t, p, "Rebooting the hosts", "rebooting", "left out")
	hides(t, p, "1.0.0", "Roll back")
	check(t, p.Visit("Estate"))
	shows(t, p, "3 hosts, 1 open run", "n3 has a turn", "Pause")
	hides(t, p, "Give up") // it is not overdue
	openDialog(t, p, "Stop")
	answer, err := c.Do(testContext(t), c.Members[0], lab.Text("POST", "/api/v3/hosts/n3/give-up", "", ""))
	answered(t, answer, err, 200)
	check(t, p.Await("Resume")) // behind the dialog, which must keep its own state
	wantOutdated(t, p, "Stop")
	check(t, p.Visit("Ship"))
	shows(t, p, "n3 did not return from a reboot", "n3: given up by admin")
	showsOnce(t, p, "its turn was given up")
	check(t, p.Visit("Upgrade"))
	shows(t, p, "n3 did not return from a reboot", "Start the reboot of the hosts again")
	confirm(t, p, "Stop the reboot of the hosts")
	check(t, p.Visit("History"))
	shows(t, p, "reboot of the hosts", "planned: reboot", "given up by admin")
	showsOnce(t, p, "its turn was given up")
	checkHistoryView(t, p)
	checkForms(t, p, colleague{t, c})

	check(t, p.Visit("Hosts"))
	confirm(t, p, "Take n2 out", "reason", "<b>new</b> disk")
	shows(t, p, "may go: in maintenance by admin", "<b>new</b> disk")
	hides(t, p, "Reboot n2", "Take n2 out", "Give up")

	answer, err = c.Do(testContext(t), c.Members[0], lab.Text("POST", "/api/v3/users", "", `{"Name":"guest","Password":"looks only"}`))
	answered(t, answer, err, 201)
	answer, err = c.Do(testContext(t), c.Members[0], lab.Text("PUT", "/api/v3/hosts/schedule", "",
		`{"window":"Sun 02:00-05:00 UTC","security":true,"no-reboot":true,"options":{"ignore":["quorum"]}}`))
	answered(t, answer, err, 200)
	v := dashboard(t, b, c.Members[0], browser.Phone, "guest", "looks only")
	check(t, v.Visit("Hosts"))
	shows(t, v, "<b>new</b> disk", "Sun 02:00-05:00", "security updates", "Reboots\nnever", "Accepted findings\nquorum")
	hides(t, v, "Put n2 back", "Give up n2")
	must[string](t)(v.Value(`(window.saved = new Promise((done) => { URL.createObjectURL = (file) => (done(file.text()), "#") }), "")`))
	confirm(t, v, "Save a report")
	wantWords(t, must[string](t)(v.Value("window.saved")), "Patch report", "History of n2", "reboot by admin", "given up by admin")
	check(t, v.Visit("Audit")) // in a group
	shows(t, v, "began the maintenance of n2")

	check(t, c.Members[1].Stop(testContext(t)))
	check(t, v.Visit("Now"))
	shows(t, v, "n2 does not answer")
	hides(t, v, "Set a blackout", "Withhold", "Edit")
	check(t, v.Visit("Ship"))
	shows(t, v, "n2 does not answer", "in maintenance by admin")
	checkPagePolicy(t, v)
	check(t, c.Members[1].Start())

	confirm(t, p, "Put n2 back")
	check(t, p.Await("Take n2 out"))
	checkRoleChange(t, p, v, colleague{t, c})
	checkPagePolicy(t, p)
}

func showsOnce(t *testing.T, p *browser.Page, text string) {
	t.Helper()
	if shown := must[string](t)(p.Text()); strings.Count(shown, text) != 1 {
		t.Errorf("the page does not show %q exactly once:\n%s", text, shown)
	}
}
