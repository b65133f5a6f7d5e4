package api

import (
	"encoding/json"
	"fmt"
	"net/url"
	"strings"
	"testing"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
)

// listed returns a member with the profiles a, b, c and d, and the tracking profile.
func listed(t *testing.T) *member {
	t.Helper()
	m := patching(t)
	m.want(t, "DELETE", "/api/v3/profiles/p1", "", 200, "")
	for _, body := range []string{
		`{"Name":"pa","Description":"one","Meta":{"icon":"x"},"Params":{"size":9,"a/b":"u"}}`,
		`{"Name":"pb","Description":"two","Params":{"size":10,"on":true}}`,
		`{"Name":"pc","Description":"one","Params":{"size":"10"}}`,
		`{"Name":"pd","Description":"(none)"}`,
	} {
		m.want(t, "POST", "/api/v3/profiles", body, 201, "")
	}
	m.upgrader.profile = &model.Profile{Name: model.TrackingProfile, Description: "upgrade", Params: map[string]any{"status": "staged"}}
	return m
}

// The queries are those of Digital Rebar's client v4.8.0.
func TestList_DrpcliFilterAndSort(t *testing.T) {
	m := listed(t)
	const all, tracking = "pa pb pc pd", " " + model.TrackingProfile
	for query, want := range map[string]string{
		"": all + tracking,
		"Name=Eq(pa)&limit=3&reverse=true&sort=Name": "pa",
		"Name=pa":                               "pa",
		"Name=Re(^p[ab])":                       "pa pb",
		"Name=Ne(pa)":                           "pb pc pd" + tracking,
		"Name=In(pa,pd,zz)":                     "pa pd",
		"Name=Nin(pa,pd,zz)":                    "pb pc" + tracking,
		"Name=Between(pb,pc)":                   "pb pc",
		"Name=Except(pb,pc)":                    "pa pd" + tracking,
		"Name=Lt(pb)":                           "pa",
		"Name=Lte(pb)":                          "pa pb",
		"Name=Gt(pc)":                           "pd" + tracking,
		"Name=Gte(pc)":                          "pc pd" + tracking,
		"Description=Eq(one)":                   "pa pc",
		"Description=one&Name=Ne(pa)":           "pc",
		"Name=Gt(pa)&Name=Lt(pd)":               "pb pc",
		"Description=Eq((none))":                "pd",
		"ReadOnly=true":                         "",
		"ReadOnly=Eq(false)&limit=2":            "pa pb",
		"sort=Description":                      "pd pa pc pb" + tracking,
		"sort=Description&reverse=true&limit=2": strings.TrimSpace(tracking) + " pb",
		"reverse=true&offset=1":                 "pd pc pb pa",
		"limit=1&offset=0":                      "pa",
		"limit=2&offset=3":                      "pd" + tracking,
		"offset=9":                              "",
		"size=Eq(10)":                           "pb pc",
		"size=Gt(9)":                            "pb",
		"size=Lt(10)":                           "pa",
		"on=Eq(true)":                           "pb",
		"a%2Fb=Eq(u)":                           "pa",
	} {
		query := strings.NewReplacer("(", "%28", ")", "%29", "^", "%5E", "[", "%5B", "]", "%5D").Replace(query)
		for _, method := range []string{"GET", "HEAD"} {
			w := m.do(method, "/api/v3/profiles?"+query, "")
			if w.Code != 200 {
				t.Fatalf("%s: %d %s", query, w.Code, w.Body)
			}
			names := strings.Fields(want)
			if n := w.Header().Get("X-DRP-LIST-FILTER-COUNT"); n != fmt.Sprint(len(names)) {
				t.Errorf("%s %s: count is %s, want %d", method, query, n, len(names))
			}
			if n := w.Header().Get("X-DRP-LIST-TOTAL-COUNT"); n != "5" {
				t.Errorf("%s %s: total is %s", method, query, n)
			}
			if method == "GET" {
				if got := strings.Join(namesIn(t, w.Body.Bytes()), " "); got != want {
					t.Errorf("%s: %q, want %q", query, got, want)
				}
			}
		}
	}
}

func TestList_InvalidQuery(t *testing.T) {
	m := listed(t)
	m.want(t, "GET", "/api/v3/profiles?limit=0", "", 200, "[]")
	for query, says := range map[string]string{
		"limit=-1&offset=0": `406 {"Model":"profiles","Key":"","Type":"GET","Messages":["Limit cannot be negative"],"Code":406}`,
		"offset=-1":         `406 {"Model":"profiles","Key":"","Type":"GET","Messages":["Offset cannot be negative"],"Code":406}`,
		"lmit=3":            `query parameter \"lmit\": not supported`,
		"Name=Like(p)":      `Name=\"Like(p)\": expected a value, or one of Eq`,
		"Name=Re(()":        `error parsing regexp`,
		"Name=Between(a)":   `expected two values`,
		"ReadOnly=perhaps":  `expected true or false`,
		"ReadOnly=Re(t)":    `Re applies only to text fields`,
		"sort=Params":       `sort=\"Params\": expected one of`,
		"reverse=perhaps":   `reverse=\"perhaps\"`,
		"slim=Name":         `slim: \"Name\" is unknown`,
	} {
		w := m.do("GET", "/api/v3/profiles?"+strings.NewReplacer("(", "%28", ")", "%29").Replace(query), "")
		if got := fmt.Sprint(w.Code, " ", w.Body); w.Code < 400 || !strings.Contains(got, says) {
			t.Errorf("%s: %s, want %s", query, got, says)
		}
	}
}

// Omitted fields are empty, not null, and the object is marked as partial.
func TestList_DrpcliSlim(t *testing.T) {
	m := listed(t)
	for path, want := range map[string]string{
		"/api/v3/profiles?Name=pa&slim=Params%2CMeta": `true map[] map[]`,
		"/api/v3/profiles?Name=pa&slim=Meta":          `true map[] map[a/b:u size:9]`,
		"/api/v3/profiles?Name=pa&params=a%2Fb":       `true map[icon:x] map[a/b:u]`,
		"/api/v3/profiles/pa?slim=Params":             `true map[icon:x] map[]`,
		"/api/v3/profiles/Name:pa":                    `false map[icon:x] map[a/b:u size:9]`,
	} {
		body := m.want(t, "GET", path, "", 200, "").Body.String()
		var p model.Profile
		if err := json.Unmarshal([]byte(strings.Trim(body, "[]\n")), &p); err != nil {
			t.Fatalf("%s: %v", body, err)
		}
		if got := fmt.Sprint(p.Partial, " ", p.Meta, " ", p.Params); got != want {
			t.Errorf("%s: %s, want %s", path, got, want)
		}
	}
}

// Every list accepts the same parameters.
func TestList_AllHaveFiltersAndETag(t *testing.T) {
	m := patching(t)
	for _, name := range []string{"eve", "bob"} {
		must(t, m.cluster, fsm.OpUserCreate, fsm.UserCreate{User: model.User{Name: name, Role: "viewer"}})
	}
	m.staged(t, model.Upgrade{ID: "u1", Phase: model.PhaseStaged, Archive: model.Archive{Digest: "ab", Version: "1.1.0"}, Staged: "2026-12-01T08:00:00Z",
		Transcript: []string{"2026-12-01T08:00:00Z staged 1.1.0 (sha256:ab) by admin: all have it"}})
	m.failed(t, "u1")
	lists := 0
	for _, r := range routes(t, m) {
		if r.Method != "GET" || r.Endpoint.Fields == nil || r.Path == "/api/v3/{type}" {
			continue
		}
		lists++
		path := strings.NewReplacer("{name}", "admin", "{id}", "u1").Replace(r.Path)
		for _, query := range []string{"", "?" + url.Values{"limit": {"1"}, "offset": {"0"}}.Encode(), "?" + r.Endpoint.Fields.Names[0] + "=Eq%28no%20such%29"} {
			if r.Endpoint.Fields.Names[0] == "Validated" {
				query = strings.Replace(query, "no%20such", "true", 1)
			}
			w := m.want(t, "GET", path+query, "", 200, "")
			var all []json.RawMessage
			if err := json.Unmarshal(w.Body.Bytes(), &all); err != nil || fmt.Sprint(len(all)) != w.Header().Get("X-DRP-LIST-FILTER-COUNT") {
				t.Errorf("%s%s: %v, %s in %s", path, query, err, w.Header().Get("X-DRP-LIST-FILTER-COUNT"), w.Body)
			}
			tag := w.Header().Get("ETag")
			if again := m.do("GET", path+query, "", "If-None-Match", tag); tag == "" || again.Code != 304 {
				t.Errorf("%s%s: tag %q, then %d", path, query, tag, again.Code)
			}
		}
	}
	if lists != 16 {
		t.Errorf("%d lists", lists)
	}
	if got := m.want(t, "GET", "/api/v3/users?sort=Name&reverse=true&limit=1", "", 200, "").Body.String(); !strings.Contains(got, `"eve"`) {
		t.Errorf("%s", got)
	}
}
