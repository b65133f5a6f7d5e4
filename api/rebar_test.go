package api

import (
	"encoding/json"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/theseusd/theseus/store/fsm"
)

// The requests of Digital Rebar's client v4.8.0, other than for profiles and users.
func TestDrpcli_OtherRoutes(t *testing.T) {
	m := patching(t)
	for _, row := range []struct {
		what, method, path, body string
		status                   int
		answer                   string // "" matches any response
	}{
		{"profiles indexes", "GET", "/indexes/profiles", "", 200, ""},
		{"machines indexes", "GET", "/indexes/machines", "", 200, "{}"},
		{"no such type", "GET", "/indexes/ships", "", 404, `{"Model":"indexes","Key":"ships","Type":"GET","Messages":["Not Found"],"Code":404}`},
		{"machines list", "GET", "/machines", "", 200, "[]"},
		{"machines list Name Eq x", "GET", "/machines?Name=Eq%28x%29&limit=3&sort=Name", "", 200, "[]"},
		{"prefs list", "GET", "/prefs", "", 200, "{}"},
		{"no such list", "GET", "/ships", "", 404, `{"Model":"ships","Key":"","Type":"GET","Messages":["Not Found"],"Code":404}`},
		{"meta", "GET", "/meta/profiles/p1", "", 200, "{}"},
		{"meta set", "PATCH", "/meta/profiles/p1", `[{"op":"test","path":"","from":"","value":{}},{"op":"add","path":"/k","from":"","value":"v"}]`, 200, `{"k":"v"}`},
		{"meta set again", "PATCH", "/meta/profiles/p1", `[{"op":"test","path":"","from":"","value":{}},{"op":"add","path":"/k","from":"","value":"w"}]`, 409, ""},
		{"a number in meta", "PATCH", "/meta/profiles/p1", `[{"op":"add","path":"/n","from":"","value":1}]`, 400, ""},
		{"meta get", "GET", "/meta/profiles/p1", "", 200, `{"k":"v"}`},
		{"meta of unknown profile", "GET", "/meta/profiles/p2", "", 404, `{"Model":"profiles","Key":"p2","Type":"GET","Messages":["Not Found"],"Code":404}`},
		{"profiles actions", "GET", "/profiles/p1/actions", "", 200, "[]"},
		{"actions of unknown profile", "GET", "/profiles/p2/actions", "", 404, ""},
		{"system actions", "GET", "/system/actions", "", 200, `[{"Provider":"theseus","Model":"system","Command":"work","RequiredParams":[],"OptionalParams":[]}]`},
		{"system action", "GET", "/system/actions/work", "", 200, `{"Provider":"theseus","Model":"system","Command":"work","RequiredParams":[],"OptionalParams":[]}`},
		{"unknown system action", "GET", "/system/actions/play", "", 404, ""},
		{"run unknown system action", "POST", "/system/actions/play", "{}", 404, ""},
		{"system runaction with a param", "POST", "/system/actions/work", `{"k":"v"}`, 400, ""},
		{"system runaction", "POST", "/system/actions/work", "{}", 201, ""},
		{"certs get", "GET", "/system/cert", "", 200, ""},
		{"logs get", "GET", "/logs", "", 200, ""},
	} {
		t.Run(row.what, func(t *testing.T) { m.want(t, row.method, "/api/v3"+row.path, row.body, row.status, row.answer) })
	}
	if jobs, err := m.jobs.Jobs(); err != nil || len(jobs) != 1 || jobs[0].Action != "work" || jobs[0].By != "admin" {
		t.Errorf("jobs: %+v, %v", jobs, err)
	}
	if w := m.do("HEAD", "/api/v3/machines", ""); w.Header().Get("X-DRP-LIST-FILTER-COUNT") != "0" {
		t.Errorf("machines count panics without %v", w.Header())
	}
	if got := m.do("GET", "/api/v3/indexes/profiles", "").Body.String(); !strings.Contains(got, `"Name":{"Type":"string","Unique":true,"Unordered":false,"Regex":true}`) {
		t.Errorf("%s", got)
	}
	var cert struct{ Cert, Key []byte }
	w := m.do("GET", "/api/v3/system/cert", "")
	if err := json.Unmarshal(w.Body.Bytes(), &cert); err != nil || strings.Count(string(cert.Cert), "BEGIN CERTIFICATE") != 2 || len(cert.Key) != 0 || strings.Contains(w.Body.String(), "secret") {
		t.Errorf("%s: %v", w.Body, err)
	}
}

func TestObjects_AllListable(t *testing.T) {
	m := readyMember(t)
	var types []string
	if err := json.Unmarshal(m.want(t, "GET", "/api/v3/objects", "", 200, "").Body.Bytes(), &types); err != nil {
		t.Fatal(err)
	}
	if !slices.Contains(types, "profiles") || !slices.Contains(types, "machines") || !slices.IsSorted(types) {
		t.Errorf("%q", types)
	}
	var indexes map[string]any
	if err := json.Unmarshal(m.want(t, "GET", "/api/v3/indexes", "", 200, "").Body.Bytes(), &indexes); err != nil || len(indexes) != len(types) {
		t.Errorf("%d types, indexes of %d: %v", len(types), len(indexes), err)
	}
	for _, name := range types {
		m.want(t, "GET", "/api/v3/"+name, "", 200, "")
		m.want(t, "GET", "/api/v3/indexes/"+name, "", 200, "")
	}
}

func TestLeadership_ActiveAndPassive(t *testing.T) {
	m := readyMember(t)
	m.want(t, "POST", "/api/v3/system/active", "", 200, "{}")
	m.want(t, "POST", "/api/v3/system/passive", "", 200, "{}")
	m.cluster.noLead = true // as during an election, which this member could still win
	m.want(t, "POST", "/api/v3/system/passive", "", 503, "")
	if got := strings.Join(m.cluster.asked, ", "); got != "hand over to m1, hand over to " {
		t.Errorf("cluster calls: %s", got)
	}
}

// Mimics `drpcli profiles show NAME --wait 2`.
func TestRead_LongPoll(t *testing.T) {
	m := patching(t)
	const p1 = "/api/v3/profiles/p1"
	tag := m.do("HEAD", p1, "").Header().Get("ETag")
	if w := m.do("GET", p1, "", "If-None-Match", tag, "Prefer", "wait=1"); w.Code != 304 {
		t.Errorf("nothing changed: %d", w.Code)
	}
	for _, other := range []string{"/api/v3/users/admin", "/api/v3/jobs/" + m.jobOf(t, "POST", "/api/v3/jobs", `{"action":"work"}`, 201).ID} {
		tag := m.do("HEAD", other, "").Header().Get("ETag")
		if w := m.do("GET", other, "", "If-None-Match", tag, "Prefer", "wait=1"); tag == "" || w.Code != 304 || w.Header().Get("Preference-Applied") != "wait" {
			t.Errorf("%s: tag %q, %d", other, tag, w.Code)
		}
	}
	waits := func(until func()) *httptest.ResponseRecorder {
		done := make(chan *httptest.ResponseRecorder)
		began := time.Now()
		go func() { done <- m.do("GET", p1, "", "If-None-Match", tag, "Prefer", "respond-async, wait=600") }()
		until()
		w := <-done
		if took := time.Since(began); took > 5*time.Minute {
			t.Errorf("it took %s", took)
		}
		return w
	}
	w := waits(func() {
		must(t, m.cluster, fsm.OpProbe, fsm.Probe{}) // an unrelated write
		must(t, m.cluster, fsm.OpParamSet, fsm.ParamSet{Profile: "p1", Key: "k", Value: "new"})
	})
	if w.Code != 200 || !strings.Contains(w.Body.String(), `"new"`) || w.Header().Get("Preference-Applied") != "wait" {
		t.Errorf("changed: %d %s", w.Code, w.Body)
	}
	tag = w.Header().Get("ETag")
	if w := waits(func() { m.SetDraining(true) }); w.Code != 304 {
		t.Errorf("long poll during a drain: got %d %s, want 304", w.Code, w.Body)
	}
}
