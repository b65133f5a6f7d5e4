package e2e

import (
	"crypto/tls"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/theseusd/theseus/e2e/browser"
	"github.com/theseusd/theseus/e2e/lab"
)

// dashboard opens the dashboard of m in a browser, and logs in.
func dashboard(t *testing.T, b *browser.Browser, m *lab.Member, on browser.Screen, user, password string) *browser.Page {
	t.Helper()
	p := must[*browser.Page](t)(b.Open(m.Endpoint()+"/", on))
	t.Cleanup(p.Close)
	logInAt(t, p, user, password)
	check(t, p.Await("live, through "+m.Name))
	return p
}

func logInAt(t *testing.T, p *browser.Page, user, password string) {
	t.Helper()
	check(t, p.Type("user", user))
	check(t, p.Type("password", password))
	check(t, p.Click("Log in"))
}

func adminPassword(t *testing.T, c *lab.Cluster) string {
	t.Helper()
	raw := must[[]byte](t)(os.ReadFile(filepath.Join(c.Members[0].Data(), "admin-password")))
	return strings.TrimSpace(string(raw))
}

func newBrowser(t *testing.T) *browser.Browser {
	t.Helper()
	b := must[*browser.Browser](t)(browser.Start(testContext(t)))
	t.Cleanup(b.Close)
	return b
}

// checkAccessible checks that the page works by keyboard and screen reader, and fits on the screen.
func checkAccessible(t *testing.T, p *browser.Page) {
	t.Helper()
	for _, barrier := range must[[]string](t)(p.Barriers()) {
		t.Error(barrier)
	}
	for _, markup := range must[[]string](t)(p.Overflow()) {
		t.Errorf("this does not fit on the screen: %s", markup)
	}
}

// checkPagePolicy checks that the page sent requests only to its member, and did not violate its content security
// policy.
func checkPagePolicy(t *testing.T, p *browser.Page) {
	t.Helper()
	for _, request := range p.Outside() {
		t.Errorf("the page sent a request to %s", request)
	}
	for _, trouble := range p.Troubles() {
		t.Error(trouble)
	}
}

// The leader serves the page, and restarts during the upgrade.
func TestDashboard_Upgrade(t *testing.T) {
	t.Parallel()
	c, b := newCluster(t, nil), newBrowser(t)
	p := dashboard(t, b, c.Members[0], browser.Desk, "admin", adminPassword(t, c))
	check(t, p.Await("All 3 members run 1.0.0"))
	checkAccessible(t, p)

	check(t, p.Drop(archive(t, v110), "Drop a package here"))
	check(t, p.Await("Start the upgrade to 1.1.0"))
	if text := must[string](t)(p.Text()); !strings.Contains(text, "trusted as --trusted-key") || !strings.Contains(text, "Nothing blocks the start.") {
		t.Errorf("the start is offered without the signer or the findings:\n%s", text)
	}
	checkAccessible(t, p)
	check(t, p.Click("Start the upgrade to 1.1.0"))
	check(t, p.Type("probation", "1s"))
	checkAccessible(t, p)
	// The first request names a different package, as if the staged one had just been replaced.
	must[string](t)(p.Value(`(() => {
		const send = window.fetch;
		window.fetch = (url, options) => {
			if (!options?.headers?.["X-Theseus-Upgrade"]) return send(url, options);
			window.fetch = send;
			return send(url, { ...options, headers: { ...options.headers, "X-Theseus-Upgrade": "sha256:" + "0".repeat(64) } });
		};
		return true;
	})()`))
	check(t, p.Click("Start the upgrade to 1.1.0"))
	check(t, p.Await("but the cluster now has 1.1.0"))
	check(t, p.Click("Start the upgrade to 1.1.0"))

	check(t, p.Await("Upgrading 1.0.0 → 1.1.0"))
	check(t, lab.Until(testContext(t), "the start dialog to close", func() (bool, error) {
		open, err := p.Value(`document.querySelector("dialog") !== null`)
		return open == "false", err
	}))
	if focused := must[string](t)(p.Value(`document.activeElement.tagName`)); focused != `"MAIN"` {
		t.Errorf("after the start the focus is on %s", focused)
	}
	check(t, p.Visit("Now"))
	check(t, p.Reload())
	check(t, p.Await("Every member runs 1.1.0"))
	check(t, p.Await("Complete now"))
	checkAccessible(t, p)
	check(t, p.Visit("History"))
	check(t, p.Await("leader"))
	checkAccessible(t, p)
	checkPagePolicy(t, p)

	answer, err := c.Do(testContext(t), c.Members[1], lab.Text("POST", "/api/v3/users", "", `{"Name":"guest","Password":"looks only"}`))
	answered(t, answer, err, 201)
	v := dashboard(t, b, c.Members[1], browser.Phone, "guest", "looks only")
	check(t, v.Await("Every member runs 1.1.0"))
	if text := must[string](t)(v.Text()); strings.Contains(text, "Complete now") || strings.Contains(text, "Roll back to") {
		t.Errorf("a viewer is offered forbidden actions:\n%s", text)
	}
	checkAccessible(t, v)
	checkPagePolicy(t, v)

	check(t, v.Click("Log out"))
	check(t, v.Await("Password"))
	answer, err = c.Do(testContext(t), c.Members[1], get("/api/v3/users/guest/tokens"))
	answered(t, answer, err, 200)
	if left := strings.TrimSpace(string(answer.Body)); left != "[]" {
		t.Errorf("the page has logged out, and its token is still valid: %s", left)
	}
}

// behindProxy returns the address of a proxy for m. The proxy passes each request to the answers callback
// first, and forwards it only if the callback returns false.
func behindProxy(t *testing.T, m *lab.Member, answers func(http.ResponseWriter, *http.Request) bool) string {
	t.Helper()
	proxy := httputil.NewSingleHostReverseProxy(must[*url.URL](t)(url.Parse(m.Endpoint())))
	proxy.Transport = &http.Transport{TLSClientConfig: &tls.Config{InsecureSkipVerify: true}}
	between := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !answers(w, r) {
			proxy.ServeHTTP(w, r)
		}
	}))
	t.Cleanup(between.Close)
	return between.URL + "/"
}

// A script may fail to load while a member restarts.
func TestDashboard_ReloadsMissingScript(t *testing.T) {
	t.Parallel()
	m := newCluster(t, func(p *lab.Plan) { p.Size = 1 }).Members[0]
	var loads, missing atomic.Int32
	address := behindProxy(t, m, func(_ http.ResponseWriter, r *http.Request) bool {
		if r.URL.Path == "/" {
			loads.Add(1)
		}
		if strings.HasSuffix(r.URL.Path, "/parts/frame.js") && loads.Load() == 1 { // a browser may retry the request by itself
			missing.Add(1)
			panic(http.ErrAbortHandler)
		}
		return false
	})

	p := must[*browser.Page](t)(newBrowser(t).Open(address, browser.Desk))
	t.Cleanup(p.Close)

	check(t, p.Await("Log in"))
	if missing.Load() == 0 {
		t.Error("the page never asked for the part")
	}
}

func TestDashboard_ActionsBeforeReadyAreNotLost(t *testing.T) {
	t.Parallel()
	c := newCluster(t, func(p *lab.Plan) { p.Size = 1 })
	var refused atomic.Bool
	address := behindProxy(t, c.Members[0], func(w http.ResponseWriter, r *http.Request) bool {
		first := strings.HasSuffix(r.URL.Path, "/upgrade/stage") && !refused.Swap(true)
		if first {
			w.WriteHeader(http.StatusServiceUnavailable)
		}
		return first
	})
	p := must[*browser.Page](t)(newBrowser(t).Open(address, browser.Desk))
	t.Cleanup(p.Close)

	t.Run("a view, as soon as its link is there", func(t *testing.T) {
		must[string](t)(p.Value(`new MutationObserver((_, observer) => {
			const link = document.querySelector("a[href='#/members']")
			if (link) { link.click(); observer.disconnect() }
		}).observe(document.body, {childList: true, subtree: true}) ?? null`))
		logInAt(t, p, "admin", adminPassword(t, c))
		check(t, p.AwaitView("Members"))
	})
	t.Run("an upload, while the member is not ready", func(t *testing.T) {
		file := filepath.Join(t.TempDir(), "notes.zip")
		check(t, os.WriteFile(file, []byte("the member has to read this to refuse it"), 0o644))
		check(t, p.Visit("Upgrade"))
		check(t, p.Choose(file))
		check(t, p.Await("it is neither a zip"))
		if !refused.Load() {
			t.Error("no request of the upload was refused")
		}
	})
}
