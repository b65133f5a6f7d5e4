package api

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/theseusd/theseus/api/rest"
)

func TestAPIShapes_ContainNoUserData(t *testing.T) {
	m := readyMember(t)
	shapes, err := m.Shapes(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	for at, kind := range map[string]string{
		"/api/v3/info": "object", "/api/v3/info.version": "string", "/api/v3/info.api_port": "number",
		"/api/v3/info.features": "list", "/api/v3/info.features[]": "string", "/api/v3/info.ha_enabled": "bool",
		"/api/v3/system/consensus/peers": "list",
		"/api/v3/system/keys.issue":      "string", // the fields must not depend on the member's data, since versions are compared
	} {
		if shapes[at] != kind {
			t.Errorf("%s is %q, not %q", at, shapes[at], kind)
		}
	}
	for at := range shapes {
		if strings.Contains(at, "Params.") || strings.HasPrefix(at, "/api/v3/system/upgrade/check") {
			t.Errorf("the shapes contain %s", at)
		}
	}
}

// The brief lack of a leader during an election must not look like a removed route.
func TestAPIShapes_FailWhileRouteUnavailable(t *testing.T) {
	m := readyMember(t)
	m.cluster.noLead = true
	shapes, err := m.Shapes(t.Context())
	if err == nil || !strings.Contains(err.Error(), "/api/v3/system/consensus/") || !strings.Contains(err.Error(), "there is no leader") {
		t.Errorf("got %v and %d shapes", err, len(shapes))
	}
}

// A network request needs a login, even if it imitates an in-process one.
func TestAPIShapes_NetworkRequestNeedsLogin(t *testing.T) {
	m := readyMember(t)
	r := httptest.NewRequest(http.MethodGet, "/api/v3/profiles", http.NoBody)
	w := httptest.NewRecorder()
	m.ServeHTTP(w, r)
	if w.Code != http.StatusUnauthorized {
		t.Errorf("without a login: %d", w.Code)
	}
	w = httptest.NewRecorder()
	m.ServeHTTP(w, r.WithContext(rest.WithinProcess(r.Context())))
	if w.Code != http.StatusOK {
		t.Errorf("from inside: %d %s", w.Code, w.Body)
	}
}
