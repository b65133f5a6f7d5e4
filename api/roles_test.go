package api

import (
	"encoding/json"
	"net/http"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/theseusd/theseus/api/access"
	"github.com/theseusd/theseus/model"
)

// expected reads each route's minimum role from testdata/roles.txt.
func expected(t *testing.T) map[string]string {
	t.Helper()
	raw, err := os.ReadFile("testdata/roles.txt")
	if err != nil {
		t.Fatal(err)
	}
	least := map[string]string{}
	for line := range strings.Lines(string(raw)) {
		words := strings.Fields(line)
		if len(words) == 0 || words[0] == "#" {
			continue
		}
		if len(words) != 3 || least[words[1]+" "+words[2]] != "" {
			t.Fatalf("malformed or duplicate line, want ROLE METHOD PATH: %s", line)
		}
		least[words[1]+" "+words[2]] = words[0]
	}
	return least
}

func TestRoles_ByRoute(t *testing.T) {
	want := expected(t)
	// Each role includes the earlier ones. The first is an unknown role.
	order := []string{"janitor", "viewer", "operator", "admin"}
	for i, role := range order {
		m := newMemberFor(t, model.Cluster{ID: "c1", Version: "1.0.0"}, role)
		m.SetReady(m.deps())
		for _, r := range routes(t, m) {
			if r.Method == http.MethodHead {
				continue // the same as GET
			}
			route := r.Method + " " + r.Path
			least, known := want[route]
			if !known {
				t.Fatalf("%s: testdata/roles.txt does not say who may use it", route)
			}
			w := m.do(r.Method, filled(r), "{}")
			message := "this needs the role " + least + `, but admin has the role "` + role + `"`
			var answer model.Error
			if w.Code == http.StatusForbidden {
				if err := json.Unmarshal(w.Body.Bytes(), &answer); err != nil {
					t.Fatal(err)
				}
			}
			refused := strings.Contains(strings.Join(answer.Messages, ""), message)
			if may := least == "anybody" || i >= slices.Index(order, least); refused == may || w.Code == http.StatusUnauthorized {
				t.Errorf("%s as %s: got %d %s; the minimum role is %s", route, role, w.Code, w.Body, least)
			}
		}
	}
	m := readyMember(t)
	for _, r := range routes(t, m) {
		delete(want, r.Method+" "+r.Path)
	}
	for route := range want {
		t.Errorf("testdata/roles.txt has %s, which is no route", route)
	}
}

func TestRoles_ForbiddenChangesNothing(t *testing.T) {
	m := newMemberFor(t, model.Cluster{ID: "c1", Version: "1.0.0"}, "viewer")
	m.SetReady(m.deps())
	before := m.stateSnapshot()
	for _, r := range routes(t, m) {
		if r.Method != http.MethodGet && r.Path != "/api/v3/system/consensus/enroll" {
			m.do(r.Method, filled(r), "{}")
		}
	}
	if after := m.stateSnapshot(); after != before {
		t.Errorf("a viewer changed %s to %s", before, after)
	}
}

func TestRoles_UnknownRole(t *testing.T) {
	for _, role := range []access.Role{"", "Admin", "root"} {
		for _, needed := range append(access.Roles(), role) {
			if role.Covers(needed) || access.Admin.Covers(role) {
				t.Errorf("role %q covers %q, or is covered by it", role, needed)
			}
		}
	}
}
