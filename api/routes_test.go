package api

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"go.yaml.in/yaml/v3"

	"github.com/theseusd/theseus/api/rest"
)

// open lists the routes that need no login.
var open = []string{"/healthz", "/livez", "/readyz", "/openapi.yaml", "/openapi.json", "/upgradeprogress", "/", "/page/*", "/api/v3/system/consensus/enroll"}

// filled returns a route's path with sample values for its variables.
func filled(r rest.Route) string {
	return strings.NewReplacer("{name}", "nosuch", "{id}", "nosuch", "{type}", "machines", "*", "a/key").Replace(r.Path)
}

func routes(t *testing.T, m *member) []rest.Route {
	t.Helper()
	all := m.router.Routes()
	if len(all) < 30 {
		t.Fatalf("%d routes", len(all))
	}
	return all
}

func checkRefusal(t *testing.T, what, method string, w *httptest.ResponseRecorder) {
	t.Helper()
	if strings.Contains(w.Body.String(), "secret of the inside") {
		t.Errorf("%s: tells %s", what, w.Body)
	}
	if method == http.MethodHead {
		if w.Body.Len() != 0 || w.Header().Get("Content-Length") == "" {
			t.Errorf("%s: %d bytes, Content-Length %q", what, w.Body.Len(), w.Header().Get("Content-Length"))
		}
		return
	}
	checkShape(t, what, w.Result(), w.Body.Bytes())
}

func TestRoutes_NotFoundFormat(t *testing.T) {
	m := readyMember(t)
	m.want(t, "GET", "/api/v3/ships", "", 404, `{"Model":"ships","Key":"","Type":"GET","Messages":["Not Found"],"Code":404}`)
	m.want(t, "GET", "/dashboard", "", 404, "")
	m.want(t, "GET", "/api/v3/system/upgrade/stage/x", "", 404, "")
}

func TestRoutes_MethodNotAllowed(t *testing.T) {
	m := readyMember(t)
	w := m.want(t, "POST", "/api/v3/profiles/p1", "[]", 405, "")
	if got := w.Header().Get("Allow"); got != "GET, HEAD, PUT, PATCH, DELETE" {
		t.Errorf("Allow: %s", got)
	}
	if got := m.want(t, "PUT", "/api/v3/profiles", "[]", 405, "").Header().Get("Allow"); got != "GET, HEAD, POST, PATCH" {
		t.Errorf("Allow: %s", got)
	}
	var patched []string // the routes that accept PATCH
	for _, r := range routes(t, m) {
		if r.Method == "PATCH" {
			patched = append(patched, r.Path)
		}
	}
	for _, r := range routes(t, m) {
		for _, method := range []string{"PATCH", "OPTIONS", "TRACE"} {
			if method == "PATCH" && slices.Contains(patched, r.Path) {
				continue
			}
			m.want(t, method, filled(r), "", 405, "")
		}
	}
}

func TestOpenAPI_MatchesRoutes(t *testing.T) {
	m := readyMember(t)
	var doc struct {
		Paths map[string]map[string]any
	}
	if err := yaml.Unmarshal(m.want(t, "GET", "/openapi.yaml", "", 200, "").Body.Bytes(), &doc); err != nil {
		t.Fatal(err)
	}
	var described, served []string
	for path, methods := range doc.Paths {
		for method := range methods {
			if method != "parameters" {
				described = append(described, strings.ToUpper(method)+" "+path)
			}
		}
	}
	for _, r := range routes(t, m) {
		if r.Method != http.MethodHead {
			served = append(served, r.Method+" "+strings.Replace(r.Path, "*", "{key}", 1))
		}
	}
	slices.Sort(described)
	slices.Sort(served)
	if diff := cmp.Diff(served, described); diff != "" {
		t.Errorf("served -, described +:\n%s", diff)
	}
}

func TestOpenAPI_JSONMatchesYAML(t *testing.T) {
	m := readyMember(t)
	var inYAML, inJSON any
	if err := yaml.Unmarshal(m.want(t, "GET", "/openapi.yaml", "", 200, "").Body.Bytes(), &inYAML); err != nil {
		t.Fatal(err)
	}
	if err := yaml.Unmarshal(m.want(t, "GET", "/openapi.json", "", 200, "").Body.Bytes(), &inJSON); err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(inYAML, inJSON); diff != "" {
		t.Errorf("YAML -, JSON +:\n%s", diff)
	}
}

func TestRoutes_DoubleSlash(t *testing.T) {
	readyMember(t).want(t, "GET", "//api/v3/system/consensus/id", "", 200, `"m1"`)
}

func TestCrossSite_WriteRefused(t *testing.T) {
	m := readyMember(t)
	w := m.do("POST", "/api/v3/system/upgrade/run", "", "Sec-Fetch-Site", "cross-site")
	checkShape(t, "cross-site", w.Result(), w.Body.Bytes())
	if w.Code != 403 || m.upgrader.by != "" {
		t.Errorf("got %d, started by %q", w.Code, m.upgrader.by)
	}
}

// Another site's page cannot trigger a read with side effects. Clients other than browsers are not affected,
// because they do not send the headers that mark a request as cross-site.
func TestCrossSite_CostlyReadRefused(t *testing.T) {
	m := readyMember(t)
	refused := 0
	for _, r := range routes(t, m) {
		if r.Method != http.MethodGet {
			continue
		}
		path := strings.ReplaceAll(filled(r), "users/nosuch", "users/admin")
		for name, value := range map[string]string{"Sec-Fetch-Site": "cross-site", "Origin": "https://elsewhere.example"} {
			before := m.cluster.store.Applied()
			if w := m.do("GET", path, "", name, value); w.Code == 403 && strings.Contains(w.Body.String(), "another site") {
				refused++
			}
			if m.cluster.store.Applied() != before {
				t.Errorf("GET %s changes records, with %s: %s", path, name, value)
			}
		}
	}
	if refused != 2*18 { // the 18 routes: a list for approval, a log, a support bundle, the hosts, their groups, their report, their updates, two for services, a token, the list of backups, a backup, check, verify, the list of CAs, safe-to-stop, and two for events
		t.Errorf("%d were refused", refused)
	}
	m.want(t, "GET", "/api/v3/users/admin/token", "", 200, "")
}

func TestRequestID_EchoedIfSafe(t *testing.T) {
	m := readyMember(t)
	for sent, back := range map[string]bool{"abc-1.2_Z": true, "a b": false, "a\nb": false, strings.Repeat("x", 65): false, "": false} {
		got := m.do("GET", "/healthz", "", "X-Request-Id", sent).Header().Get("X-Request-Id")
		if (got == sent) != back || got == "" {
			t.Errorf("sent %q, got %q", sent, got)
		}
	}
}

func TestLog_OmitsSecrets(t *testing.T) {
	m := readyMember(t)
	var answer struct{ Token string }
	w := m.want(t, "GET", "/api/v3/users/admin/token?ttl=60", "", 200, "")
	if err := json.Unmarshal(w.Body.Bytes(), &answer); err != nil {
		t.Fatal(err)
	}
	m.do("GET", "/api/v3/info", "", "Authorization", "Bearer "+answer.Token)
	m.do("POST", "/api/v3/system/consensus/enroll", `{"Token":"print.joinsecret"}`)
	m.do("POST", "/api/v3/system/consensus/enroll", `{"Token":"print.joinsecret","nonsense":1}`)
	m.do("POST", "/api/v3/system/consensus/tokens", "")
	log := m.logged.String()
	for _, secret := range []string{answer.Token, "print.secret", "joinsecret", "admin:secret", strings.TrimPrefix(m.basic, "Basic "), "ttl=60"} {
		if strings.Contains(log, secret) {
			t.Errorf("%q is in the log", secret)
		}
	}
	if !strings.Contains(log, "path=/api/v3/info") || !strings.Contains(log, "user=admin") {
		t.Errorf("no access log: %s", log)
	}
}
