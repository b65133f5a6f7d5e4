package e2e

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/theseusd/theseus/e2e/browser"
	"github.com/theseusd/theseus/e2e/lab"
)

// colleague changes the cluster while a page shows a dialog. It writes through another member than the page's.
type colleague struct {
	t *testing.T
	c *lab.Cluster
}

func (o colleague) sends(method, path, body string) string {
	o.t.Helper()
	a, err := o.c.Do(testContext(o.t), o.c.Members[len(o.c.Members)-1], lab.Text(method, "/api/v3/"+path, "", body))
	check(o.t, err)
	if a.Status >= 300 {
		o.t.Fatalf("%s %s: %d %s", method, path, a.Status, a.Body)
	}
	return string(a.Body)
}

func openDialog(t *testing.T, p *browser.Page, button string) {
	t.Helper()
	check(t, p.Press(button))
	awaitValue(t, p, `document.querySelector("dialog[open] footer :is(.main, .danger)") !== null`, "true")
}

// wantOutdated confirms the open dialog, expects the refusal, and cancels.
func wantOutdated(t *testing.T, p *browser.Page, button string) {
	t.Helper()
	err := p.Confirm(button)
	if err == nil {
		t.Fatalf("%q was accepted, although its dialog was out of date", button)
	}
	wantWords(t, err.Error(), "has changed since it was shown")
	closeWith(t, p, "Cancel")
}

// checkForms needs an admin's page, and a cluster with enabled hosts.
func checkForms(t *testing.T, p *browser.Page, other colleague) {
	t.Helper()
	check(t, p.SetZone("Asia/Tokyo"))
	other.sends("PUT", "blackouts/cut", `{"until":"2099-01-01 12:00 Europe/Berlin"}`)
	other.sends("PUT", "hosts/schedule", `{"name":"nights","window":"Sun 02:00-02:01"}`)
	check(t, p.Visit("Now"))
	check(t, p.Reload())
	shows(t, p, "nights: Sun 02:00-02:01 UTC", "in a blackout until")
	hides(t, p, "2099-01-01T")

	openDialog(t, p, "Edit the blackout cut")
	other.sends("PUT", "blackouts/cut", `{"until":"2099-02-01 12:00"}`)
	wantOutdated(t, p, "Save the blackout")
	wantWords(t, other.sends("GET", "blackouts", ""), "2099-02-01")

	openDialog(t, p, "Remove the schedule nights")
	other.sends("PUT", "hosts/schedule", `{"name":"nights","window":"Sat 02:00-02:01"}`)
	wantOutdated(t, p, "Remove")

	openDialog(t, p, "Edit the schedule nights")
	check(t, p.Fill("bake", "1h"))
	check(t, p.Click("Save the schedule"))
	check(t, p.Await("“First hosts”"))
	check(t, p.Fill("bake", ""))
	check(t, p.Fill("window", "Mon 2am-3am; Tue 02:00-03:00 Etc/GMT+5"))
	checkSlowSave(t, p, "Save the schedule")
	wantWords(t, other.sends("GET", "hosts/schedules?consistent=true", ""), "Mon 02:00-03:00 Asia/Tokyo; Tue 02:00-03:00 Etc/GMT+5")
	other.sends("DELETE", "hosts/schedule?name=nights", "")
	other.sends("DELETE", "blackouts/cut", "")

	empty := filepath.Join(t.TempDir(), "empty.zip")
	check(t, os.WriteFile(empty, nil, 0o644))
	check(t, p.Visit("Upgrade"))
	check(t, p.Choose(empty))
	check(t, p.Await("empty.zip is empty"))
}

// checkSlowSave holds a dialog's request back, and tries to leave the dialog meanwhile.
func checkSlowSave(t *testing.T, p *browser.Page, button string) {
	t.Helper()
	must[string](t)(p.Value(`(send => (window.fetch = async (url, options) => {
		if (options.method === "PUT") await new Promise((go) => { window.fetch = send; window.release = go });
		return send(url, options);
	}, true))(window.fetch.bind(window))`))
	check(t, p.Click(button))
	awaitValue(t, p, `"release" in window && document.querySelector("dialog .main").disabled`, "true")
	if must[string](t)(p.Value(`document.querySelector("dialog footer button:enabled")`)) != "null" {
		t.Error("a request that was sent can be cancelled")
	}
	for range 3 {
		check(t, p.Escape())
	}
	awaitValue(t, p, `document.querySelector("dialog")?.open ?? "gone"`, "true")
	must[string](t)(p.Value(`release() ?? null`))
	awaitValue(t, p, `document.querySelector("dialog")`, "null")
}

// checkRoleChange needs an admin's page, and one of the viewer guest.
func checkRoleChange(t *testing.T, admin, guest *browser.Page, other colleague) {
	t.Helper()
	check(t, admin.Visit("Users"))
	check(t, admin.Await("guest"))
	must[string](t)(admin.Value(`[...document.querySelectorAll("tr")].find((row) => row.innerText.includes("guest"))
		.querySelector("button").click() ?? null`))
	check(t, admin.Await("Give guest another role?"))
	other.sends("PUT", "users/guest", `{"Name":"guest","Roles":["admin"]}`)
	wantOutdated(t, admin, "Change role")
	check(t, guest.Await("Your role is now admin"))

	other.sends("PUT", "users/admin", `{"Name":"admin","Roles":["viewer"]}`)
	check(t, admin.Await("admin · viewer"))
}

func awaitValue(t *testing.T, p *browser.Page, script, want string) {
	t.Helper()
	check(t, lab.Until(testContext(t), script+" to be "+want, func() (bool, error) {
		got, err := p.Value("(" + script + ")")
		return got == want, err
	}))
}

// closeWith clicks a dialog's button, and waits until the dialog has closed.
func closeWith(t *testing.T, p *browser.Page, button string) {
	t.Helper()
	awaitValue(t, p, `document.querySelector("dialog[open]") !== null`, "true")
	check(t, p.Click(button))
	awaitValue(t, p, `document.querySelector("dialog") === null`, "true")
}
