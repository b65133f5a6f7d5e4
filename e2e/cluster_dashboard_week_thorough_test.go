//go:build thorough

package e2e

import (
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/theseusd/theseus/e2e/browser"
	"github.com/theseusd/theseus/e2e/lab"
)

// weekLab is operated only through the dashboard. n1 is staging, and n2 and n3 are production.
type weekLab struct {
	hostLab
	page *browser.Page
}

// With -artifacts, the test leaves its pictures, which include those of docs/dashboard.md.
func TestDashboard_Week(t *testing.T) {
	t.Parallel()
	l := weekLab{hostLab: newBareHostLab(t, v100)}
	l.publishAll("1.0.0")
	l.onEach("echo '" + lab.RepositorySource + `' > /etc/apt/sources.list
		theseus host enable --undo; apt-get update -qq; apt-get install -y -qq notes cart search billing`)
	l.page = l.dashboard()
	l.labelHosts()
	l.monitorShop()
	l.approve()
	l.waitOutBlackout()
	l.undoBadUpdate()
	l.planByHand()
	checkPagePolicy(t, l.page)
}

func (l weekLab) publishAll(version string) {
	debs := []lab.Deb{notesDeb(version, "")}
	for _, name := range []string{"cart", "search", "billing"} {
		debs = append(debs, lab.Deb{Name: name, Version: version, Files: map[string]string{"/usr/share/" + name + "/version": version}})
	}
	l.publish(debs...)
}

// opens presses a button, and fills its dialog in from alternating field names and values.
func (l weekLab) opens(button string, fields ...string) {
	l.t.Helper()
	check(l.t, l.page.Press(button))
	for field := range slices.Chunk(fields, 2) {
		check(l.t, l.page.Fill(field[0], field[1]))
	}
}

func (l weekLab) confirms(button string, marks ...string) {
	l.t.Helper()
	for _, label := range marks {
		check(l.t, l.page.Mark(label))
	}
	check(l.t, l.page.Confirm(button))
}

func (l weekLab) savesSchedule() {
	l.t.Helper()
	check(l.t, l.page.ConfirmWarned("Save the schedule", "The bake relies on"))
}

func (l weekLab) sees(picture string, texts ...string) {
	l.t.Helper()
	shows(l.t, l.page, texts...)
	check(l.t, l.page.Picture(filepath.Join(l.t.ArtifactDir(), picture+".png")))
}

// weeklyWindow returns a window that is open now, and lasts for some hours.
func weeklyWindow(hours time.Duration) string {
	opens := time.Now().UTC().Truncate(time.Hour)
	return opens.Format("Mon 15:04-") + opens.Add(hours*time.Hour).Format("15:04 UTC")
}

func dayIn(days int) string { return time.Now().AddDate(0, 0, days).Format(time.DateOnly) }

func (l weekLab) labelHosts() {
	l.sees("empty", "Patching needs nobody", "there is no patch schedule")
	check(l.t, l.page.Visit("Estate"))
	l.opens("Label hosts", "set", "env=staging")
	l.confirms("Save the labels", "n1")
	l.opens("Label hosts", "set", "env=production")
	l.confirms("Save the labels", "n2", "n3")
	shows(l.t, l.page, "env=production 2")
	check(l.t, l.page.Visit("Now"))
}

func (l weekLab) approve() {
	shows(l.t, l.page, "quiet")
	l.publishAll("1.1.0")
	l.opens("Add a schedule", "name", "weekly", "window", weeklyWindow(3), "first", "env=staging", "bake", "3 days", "probation", "1s")
	check(l.t, l.page.Mark("A person approves"))
	l.savesSchedule()
	l.opens("Set a blackout", "name", "fair", "from", dayIn(12), "until", dayIn(16), "on", "env=production", "reason", "trade fair")
	l.confirms("Save the blackout")
	l.sees("baking", "Baking\n4", "baking until", "meets the blackout fair")

	l.opens("Edit the schedule weekly", "bake", "10s")
	check(l.t, l.page.ConfirmWarned("Save the schedule", "after a bake of 10s in place of 72h"))
	shows(l.t, l.page, "Patching needs you", "Awaiting approval\n4")
	l.opens("Withhold billing", "reason", "not before the annual accounts")
	l.confirms("Withhold")
	l.sees("updates", "Awaiting approval\n3", "Left out\n1")

	l.opens("Set a blackout", "name", "sale", "until", dayIn(1), "on", "env=production", "reason", "<b>big</b> sale")
	l.confirms("Save the blackout")
	l.opens("Review and approve")
	shows(l.t, l.page, "Approve 3 updates")
	l.theseus(0, "host withhold search=1.1.0 --reason colleague") // somebody else changes the list meanwhile
	check(l.t, l.page.Click("Approve 3 updates"))
	l.sees("approve", "nothing was approved", "Approve 2 updates")
	l.confirms("Approve 2 updates")
}

func (l weekLab) waitOutBlackout() {
	l.sees("blackout", "Patching needs nobody", "waits for the end of the blackout sale", "<b>big</b> sale", "Spreading\n2",
		"approved by admin")
	l.wantVersions("notes", onlyOn(l.Hosts[0], "1.1.0", "1.0.0"))
	l.opens("Edit the blackout sale", "reason", "over soon")
	l.confirms("Save the blackout")
	l.opens("Remove the blackout sale")
	check(l.t, l.page.ConfirmWarned("Remove", "it will no longer hold n2, n3"))
	shows(l.t, l.page, "patch of the hosts: completed")
	l.wantVersions("notes", everywhere("1.1.0"))
	l.wantVersions("billing", onlyOn(l.Hosts[0], "1.1.0", "1.0.0"))
}

// Only Prometheus objects to this update.
func (l weekLab) undoBadUpdate() {
	l.publish(notesDeb("1.2.0", ""))
	l.opens("Edit the schedule weekly", "window", weeklyWindow(5), "bake", "3 days")
	must[string](l.t)(l.page.Value(`document.querySelector("dialog details").open = true`))
	check(l.t, l.page.Fill("deadline", "90s"))
	l.savesSchedule()
	shows(l.t, l.page, "ShopErrors")
	l.sees("alert", "Patching needs you", "Accept the alerts")
	l.opens("Ask Prometheus now")
	shows(l.t, l.page, "asked by n2: 1 alert")
	l.confirms("Close")

	l.opens("Undo the patch")
	l.sees("undo", "Start the undo", "1.2.0 → 1.1.0\tn1")
	l.confirms("Start the undo")
	l.sees("undone", "undo of a patch: completed", "Left out\n3", "quiet", "Patching needs nobody")
	l.wantVersions("notes", everywhere("1.1.0"))
	l.wantVersions("cart", everywhere("1.1.0"))
}

func (l weekLab) planByHand() {
	l.opens("Edit the schedule weekly", "window", time.Now().AddDate(0, 0, 3).Format("Mon")+" 2am-5am")
	l.savesSchedule()
	l.opens("Allow search")
	check(l.t, l.page.ConfirmWarned("Allow", "only after a new approval"))
	shows(l.t, l.page, "Left out\n2")
	l.opens("Patch the hosts", "source", "no schedule")
	shows(l.t, l.page, "no update is tried on staging")
	check(l.t, l.page.Click("Dry run"))
	l.sees("bypass", "tries updates on env=staging first, and this patch does not", "Accept unapproved")
}
