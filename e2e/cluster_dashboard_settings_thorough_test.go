//go:build thorough

package e2e

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"regexp"
	"strings"
	"testing"

	"github.com/theseusd/theseus/e2e/browser"
	"github.com/theseusd/theseus/e2e/lab"
	"github.com/theseusd/theseus/model"
)

// fillField replaces the text of a field, once it is there.
func fillField(t *testing.T, p *browser.Page, field, text string) {
	t.Helper()
	awaitValue(t, p, fmt.Sprintf(`(document.querySelector("[name=%s]") ?? {}).value = %q, document.querySelector("[name=%[1]s]") !== null`, field, text), "true")
}

func TestDashboard_ProfilesNotificationsBackups(t *testing.T) {
	t.Parallel()
	c, b := newCluster(t, single), newBrowser(t)
	m := c.Members[0]
	api := func(method, path, body string, status int) string {
		t.Helper()
		a, err := c.Do(testContext(t), m, lab.Text(method, "/api/v3/"+path, "", body))
		answered(t, a, err, status)
		return string(a.Body)
	}
	p := dashboard(t, b, m, browser.Desk, "admin", adminPassword(t, c))
	const markup = "<img src=x> `a`"

	t.Run("profiles", func(t *testing.T) {
		const kept = `"big":12345678901234567891,"secure":{"Key":"a2V5","Nonce":"bg==","Payload":"cA=="}`
		for i := range 51 {
			api("POST", "profiles", fmt.Sprintf(`{"Name":"host-%02d"}`, i), 201)
		}
		check(t, p.Visit("Profiles"))
		check(t, p.Await("host-49"))
		check(t, p.Click("Next"))
		check(t, p.Await("host-50"))
		checkAccessible(t, p)
		check(t, p.Type("search", "DB."))
		check(t, p.Await("No profile's name contains “DB.”"))

		check(t, p.Click("Add a profile"))
		check(t, p.Type("name", "db.main"))
		fillField(t, p, "description", markup)
		fillField(t, p, "params", "{\n  \"a\": 1,\n}")
		check(t, p.Click("Add a profile"))
		check(t, p.Await("Line 3, column 1: expected a key in double quotes."))
		checkAccessible(t, p)
		fillField(t, p, "params", `{"a/b~":1,"gone":true,`+kept+`}`)
		closeWith(t, p, "Add a profile")
		check(t, p.Await(markup))

		edit := func(from, to string) {
			t.Helper()
			check(t, p.Click("db.main"))
			check(t, p.Await("Params, as JSON"))
			must[string](t)(p.Value(fmt.Sprintf(`(field => field.value = field.value.replace(%s, %q))(document.querySelector("textarea"))`, from, to)))
		}
		holds := func(want string) {
			t.Helper()
			if got := strings.TrimSpace(api("GET", "profiles/db.main/params", "", 200)); got != want {
				t.Errorf("the params are %s, want %s", got, want)
			}
		}
		edit(`/1,([^]*)"gone": true,/`, "9007199254740993,$1")
		closeWith(t, p, "Save")
		holds(`{"a/b~":9007199254740993,` + kept + `}`)
		awaitValue(t, p, `document.activeElement.textContent`, `"db.main"`)

		// Both numbers round to the same float.
		edit(`"9007199254740993"`, "3")
		api("POST", "profiles/db.main/params/a/b~", "9007199254740992", 200)
		check(t, p.Click("Save"))
		check(t, p.Await("Someone else has changed db.main"))
		closeWith(t, p, "Cancel")
		holds(`{"a/b~":9007199254740992,` + kept + `}`)

		// The other change arrives just before the write.
		edit(`"9007199254740992"`, "4")
		must[string](t)(p.Value(`(send => (window.fetch = async (url, options) => {
			if (options.method === "PATCH") await (window.fetch = send)(url, {...options, body: '{"Params":{"a/b~":5}}'});
			return send(url, options);
		}, true))(window.fetch.bind(window))`))
		check(t, p.Click("Save"))
		check(t, p.Await("Someone else has changed db.main"))
		closeWith(t, p, "Cancel")
		holds(`{"a/b~":5,` + kept + `}`)

		check(t, p.Click("Delete"))
		closeWith(t, p, "Delete")
		check(t, p.Await("No profile's name contains"))
		api("GET", "profiles/db.main", "", 404)
		for i := 1; i < 51; i++ { // accessibility checks of a long list are slow
			api("DELETE", fmt.Sprintf("profiles/host-%02d", i), "", 200)
		}
	})

	t.Run("notifications", func(t *testing.T) {
		hook := httptest.NewServer(http.NotFoundHandler())
		t.Cleanup(hook.Close)
		types := model.NoticeTypes()
		add := func() {
			check(t, p.Click("Add a receiver"))
			check(t, p.Type("name", "ops"))
			check(t, p.Type("url", hook.URL+"/hidden-path"))
			awaitValue(t, p, `document.querySelectorAll("[name=events]").length`, fmt.Sprint(len(types)))
		}
		check(t, p.Visit("Notify"))
		add()
		must[string](t)(p.Value(`[...document.querySelectorAll("[name=events]")].at(-1).checked = true`))
		checkAccessible(t, p)
		closeWith(t, p, "Add a receiver")
		check(t, p.Await("It is shown only once"))
		check(t, p.Await(types[len(types)-1]))
		key := regexp.MustCompile(`whsec_\S+`).FindString(must[string](t)(p.Text()))
		awaitValue(t, p, `document.activeElement.ariaLabel`, `"Signing key of ops"`)

		check(t, p.Click("Test"))
		closeWith(t, p, "Test")
		check(t, p.Await("404 Not Found"))
		checkAccessible(t, p)
		add()
		check(t, p.Click("Add a receiver"))
		check(t, p.Await("There is a receiver ops already"))
		closeWith(t, p, "Cancel")

		check(t, p.Visit("Jobs"))
		check(t, p.Visit("Notify"))
		check(t, p.Await("signed"))
		if page := must[string](t)(p.Value(`document.body.innerHTML + JSON.stringify(sessionStorage)`)); key == "" || strings.Contains(page, key) || strings.Contains(page, "hidden-path") {
			t.Errorf("the key %q or the URL is shown again:\n%s", key, page)
		}
		check(t, p.Click("Delete"))
		closeWith(t, p, "Delete")
		check(t, p.Await("No receivers."))
		api("PUT", "notifications/chat", `{"url":"`+hook.URL+`","events":["upgrade.failed"]}`, 200)
	})

	t.Run("backups", func(t *testing.T) {
		check(t, p.Visit("Backups"))
		check(t, p.Await("No schedule is set."))
		check(t, p.Click("Back up now"))
		closeWith(t, p, "Back up now")
		check(t, p.Await("not scheduled"))
		check(t, p.Click("Set the schedule"))
		fillField(t, p, "when", "often")
		check(t, p.Click("Set the schedule"))
		check(t, p.Await(`"often"`))
		checkAccessible(t, p)
		fillField(t, p, "when", "6h")
		fillField(t, p, "keep", "3")
		closeWith(t, p, "Set the schedule")
		check(t, p.Await("the last 3"))
		if got := api("GET", "backups/schedule", "", 200); !strings.Contains(got, `"every":"6h"`) {
			t.Errorf("the schedule is %s", got)
		}
		checkAccessible(t, p)
		check(t, p.Click("Remove the schedule"))
		closeWith(t, p, "Remove the schedule")
		check(t, p.Await("No schedule is set."))
		api("PUT", "backups/schedule", `{"at":"Mon-Fri 02:30 Europe/Berlin"}`, 200)
	})

	t.Run("support bundle", func(t *testing.T) {
		check(t, p.Visit("Members"))
		must[string](t)(p.Value(`(URL.createObjectURL = (blob) => void (window.saved = blob), HTMLAnchorElement.prototype.click = () => {}, true)`))
		check(t, p.Click("Support bundle"))
		closeWith(t, p, "Support bundle")
		awaitValue(t, p, `new Response(saved.stream().pipeThrough(new DecompressionStream("gzip"))).text().then((tar) => tar.includes("members/n1/log.txt"))`, "true")
	})
	checkPagePolicy(t, p)

	for role, want := range map[string][3]string{"viewer": {"", "", ""}, "operator": {"Add a profile,Delete", "", "Back up now"}} {
		t.Run(role, func(t *testing.T) {
			api("POST", "users", fmt.Sprintf(`{"Name":%q,"Roles":[%[1]q],"Password":"long enough"}`, role), 201)
			p := dashboard(t, b, m, browser.Phone, role, "long enough")
			for i, view := range [][2]string{{"Profiles", "host-00"}, {"Notify", "chat"}, {"Backups", "Europe/Berlin"}} {
				check(t, p.Visit(view[0]))
				check(t, p.Await(view[1]))
				got := must[string](t)(p.Value(`[...new Set([...document.querySelectorAll("main button:not(.quiet, nav *)")].map((b) => b.textContent))].join()`))
				if got != `"`+want[i]+`"` {
					t.Errorf("%s offers %s, want %q", view[0], got, want[i])
				}
				if role == "operator" {
					checkAccessible(t, p)
				}
			}
			check(t, p.Visit("Profiles"))
			check(t, p.Click("host-00"))
			awaitValue(t, p, `document.querySelector("textarea")?.readOnly`, fmt.Sprint(role == "viewer"))
			checkPagePolicy(t, p)
		})
	}
}
