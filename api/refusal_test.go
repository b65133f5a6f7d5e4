package api

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/theseusd/theseus/internal/testrig/gracefultest"
	"github.com/theseusd/theseus/model"
)

// stateSnapshot returns all of m's state that a request could change.
func (m *member) stateSnapshot() string {
	return fmt.Sprint(m.cluster.store.Applied(), m.upgrader.by, string(m.upgrader.got), m.cluster.asked, m.jobs.asked)
}

// refused checks that a request changes nothing, and gets a 400 whose message contains the given names.
func (m *member) refused(t *testing.T, r *http.Request, names string) {
	t.Helper()
	what := fmt.Sprintf("%s %s %v", r.Method, r.URL, r.Header)
	r.Header.Set("Authorization", m.basic)
	before, w := m.stateSnapshot(), httptest.NewRecorder()
	m.ServeHTTP(w, r)
	if w.Code != http.StatusBadRequest || r.Method != http.MethodHead && !strings.Contains(w.Body.String(), names) {
		t.Errorf("%s: got %d %s, want 400 and %s", what, w.Code, w.Body, names)
	}
	if after := m.stateSnapshot(); after != before {
		t.Errorf("%s: changed %s to %s", what, before, after)
	}
}

func TestQuery_UnknownRefusedEverywhere(t *testing.T) {
	m := readyMember(t)
	for _, r := range routes(t, m) {
		for name, value := range map[string]string{"Name": "Eq(p1)", "offset": "1", "slim": "Params", "sort": "Name", "params": "a", "Limit": "1", "": ""} {
			if e := r.Endpoint; slices.Contains(e.Params, name) || e.Fields != nil && name != "" && (slices.Contains(e.Fields.Names, name) || e.Fields.Other([]string{value})) {
				continue // lists accept this parameter
			}
			m.refused(t, httptest.NewRequest(r.Method, filled(r)+"?"+name+"="+value, nil), fmt.Sprintf(`query parameter \"%s\"`, name))
		}
	}
}

func TestQuery_ErrorListsSupportedParameters(t *testing.T) {
	m := readyMember(t)
	for request, says := range map[string]string{
		"GET /api/v3/features?limit=1&of=0&what=p&Name=p":    `query parameter \"Name\", \"of\": not supported by GET /api/v3/features, which takes consistent, limit, offset, params, reverse, slim, sort, and filters by name, what, active, reason; nothing was changed`,
		"DELETE /api/v3/profiles/p1?dry=true":                `query parameter \"dry\": not supported by DELETE /api/v3/profiles/p1, which takes no query parameter; nothing was changed`,
		"POST /api/v3/system/upgrade/run?force=true":         `which takes no query parameter, and its options in the body, as JSON`,
		"GET /api/v3/system/upgrade/check?force=true":        `which takes consistent; POST takes options in the body, as JSON`,
		"GET /api/v3/users/admin/token?ttl=60&scope=x":       `which takes role, ttl`,
		"GET /api/v3/profiles?limit=1;offset=1":              `read the query: invalid semicolon separator in query`,
		"GET /api/v3/profiles?limit=1&limit=2":               `query parameter limit: it is given more than once`,
		"GET /api/v3/profiles?limit=":                        `limit=\"\": expected a number of at least 0`,
		"GET /api/v3/audit?before=0":                         `before=\"0\"`,
		"GET /api/v3/audit?limit=x":                          `limit=\"x\"`,
		"GET /api/v3/profiles?consistent=perhaps":            `consistent=\"perhaps\": expected true or false`,
		"GET /readyz?verbose=very":                           `verbose=\"very\": expected true or false`,
		"GET /api/v3/system/upgrade/plan?to=":                `to: it is empty`,
		"POST /api/v3/system/consensus/failOverSafe?waitFor": `waitFor \"\": expected a duration`,
		"POST /api/v3/system/upgrade/stage?sha256=ab":        `is not a SHA-256 in hex`,
	} {
		method, path, _ := strings.Cut(request, " ")
		m.refused(t, httptest.NewRequest(method, path, nil), says)
	}
}

// drpcli sends these parameters.
func TestQuery_IgnoredParameters(t *testing.T) {
	m := readyMember(t)
	m.want(t, "POST", "/api/v3/profiles?force=true", sent, 201, answered)
	m.want(t, "GET", "/api/v3/profiles?decode=true&aggregate=true&compose=true", "", 200, "["+answered+"]")
	m.want(t, "GET", "/api/v3/profiles/p1/params?aggregate=true", "", 200, `{"a/b":1}`)
	m.want(t, "DELETE", "/api/v3/profiles/p1?force=true", "", 200, answered)
}

func TestBody_UnexpectedRefused(t *testing.T) {
	m := readyMember(t)
	for _, r := range [][2]string{
		{"GET", "/api/v3/profiles"}, {"DELETE", "/api/v3/profiles/p1"}, {"DELETE", stagePath}, {"GET", "/healthz"},
		{"POST", "/api/v3/system/upgrade/pause"}, {"POST", "/api/v3/system/upgrade/resume"}, {"POST", "/api/v3/system/upgrade/rollback"},
		{"POST", "/api/v3/system/upgrade/exec"}, {"POST", "/api/v3/jobs/1/pause"}, {"DELETE", "/api/v3/system/consensus/node/n2"},
	} {
		for _, body := range []string{`{"to":"1.0.0"}`, `[]`, `x`, strings.Repeat(" ", 1<<20), `{} {}`} {
			for _, size := range []int64{int64(len(body)), -1} { // -1 is chunked
				q := httptest.NewRequest(r[0], r[1], strings.NewReader(body))
				q.ContentLength = size
				m.refused(t, q, "takes no body")
			}
		}
	}
	m.upgrader.profile = &model.Profile{}
	for _, body := range []string{"", " \n", "{}", "{ }\n", "null"} {
		m.want(t, "POST", "/api/v3/system/upgrade/pause", body, 202, "")
	}
}

func TestHeader_UnsupportedRefused(t *testing.T) {
	m := readyMember(t)
	m.want(t, "POST", "/api/v3/profiles", sent, 201, "")
	const p1 = "/api/v3/profiles/p1"
	for _, row := range []struct{ method, path, header, value string }{
		{"PUT", p1, "If-Match", `"0"`},
		{"DELETE", p1, "If-Match", `"0"`},
		{"PUT", p1, "If-None-Match", "*"},
		{"POST", p1 + "/params", "If-Unmodified-Since", "Sat, 29 Oct 1994 19:43:31 GMT"},
		{"POST", p1 + "/params", "Content-Encoding", "gzip"},
		{"POST", "/api/v3/backups/restore", "Content-Range", "bytes 0-1/4"},
		{"POST", "/api/v3/system/upgrade", "Content-Range", "bytes 0-1/4"},
		{"POST", "/api/v3/profiles", "X-HTTP-Method-Override", "DELETE"},
		{"GET", p1, "X-HTTP-Method", "DELETE"},
		{"POST", "/api/v3/system/upgrade/run", "X-Method-Override", "DELETE"},
	} {
		q := httptest.NewRequest(row.method, row.path, strings.NewReader("{}"))
		q.Header.Set(row.header, row.value)
		m.refused(t, q, "the header "+row.header+" is not supported here")
	}
	for _, header := range [][2]string{{"Range", "bytes=0-1"}, {"Prefer", "wait=1"}, {"If-Modified-Since", "x"}, {"X-HTTP-Method-Override", "GET"}} {
		if w := m.do("GET", p1, "", header[0], header[1]); w.Code != http.StatusOK || strings.TrimSpace(w.Body.String()) != answered {
			t.Errorf("%v: %d %s", header, w.Code, w.Body)
		}
	}
}

func TestHeader_UnsupportedExpect(t *testing.T) {
	m, s := readyMember(t), newSite(t)
	s.serve(t, m.API)
	c := s.MustDial(t)
	c.SetDeadline(time.Now().Add(time.Minute))
	if err := c.Send(gracefultest.Request("POST", "/api/v3/profiles", m.basic, fmt.Sprintf("Expect: the-spanish-inquisition\r\nContent-Length: %d\r\n\r\n%s", len(sent), sent))); err != nil {
		t.Fatal(err)
	}
	answer, err := io.ReadAll(c.In)
	if !strings.HasPrefix(string(answer), "HTTP/1.1 417 ") {
		t.Errorf("%s, %v", answer, err)
	}
	m.want(t, "GET", "/api/v3/profiles/p1", "", 404, "")
}
