package api

import (
	"encoding/json"
	"errors"
	"io"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
)

func (m *member) token(t testing.TB, query string) string {
	t.Helper()
	var answer struct {
		Token string
		Info  model.Info
	}
	w := m.do("GET", "/api/v3/users/admin/token"+query, "")
	if err := json.Unmarshal(w.Body.Bytes(), &answer); err != nil || w.Code != 200 || answer.Token == "" || answer.Info.ID != "m1" {
		t.Fatalf("%s, %v", w.Body, err)
	}
	return answer.Token
}

func TestToken_Refusals(t *testing.T) {
	m := memberWithUsers(t)
	m.as(t, passwordOf("viewer", "viewerviewer"), "GET", users+"/admin/token", "", 403)
	if w := m.do("HEAD", "/api/v3/users/admin/token", ""); w.Code != 405 {
		t.Errorf("HEAD makes a token: %d", w.Code)
	}
}

func TestToken_LifetimeLimit(t *testing.T) {
	m := readyMember(t)
	for query, status := range map[string]int{"?ttl=1": 200, "?ttl=2592000": 200, "?ttl=2592001": 400, "?ttl=0": 400,
		"?ttl=-1": 400, "?ttl=8h": 400, "?ttl=99999999999999999999": 400, "?ttl=60&scope=profiles": 400} {
		m.want(t, "GET", "/api/v3/users/admin/token"+query, "", status, "")
	}
}

func TestToken_ExpiredArePruned(t *testing.T) {
	m := readyMember(t)
	old := model.Token{Hash: "old", User: "admin", Expires: "2001-01-01T00:00:00Z"}
	must(t, m.cluster, fsm.OpTokenPut, fsm.TokenPut{Token: old})
	m.token(t, "")
	err := m.cluster.store.View(func(v *fsm.View) error { _, err := v.Token("old"); return err })
	if !errors.Is(err, fsm.ErrNotFound) {
		t.Errorf("the expired token: %v", err)
	}
}

// held is a request body that calls a function before it returns EOF.
type held struct {
	io.Reader
	first func()
}

func (h *held) Read(p []byte) (int, error) {
	n, err := h.Reader.Read(p)
	if err != nil && h.first != nil {
		h.first()
		h.first = nil
	}
	return n, err
}

// late applies a command while a request's body is being read, and expects the login to be refused.
func (m *member) late(t *testing.T, auth, method, path, body string, op fsm.Op, first any) {
	t.Helper()
	r := httptest.NewRequest(method, path, &held{strings.NewReader(body), func() { must(t, m.cluster, op, first) }})
	r.Header.Set("Authorization", auth)
	w := httptest.NewRecorder()
	if m.ServeHTTP(w, r); w.Code != 401 {
		t.Errorf("%s, then the end of %s %s: %d %s", op, method, path, w.Code, w.Body)
	}
}

func TestLogin_RevokedWhileBodyIsSent(t *testing.T) {
	m := memberWithUsers(t)
	operator, token := passwordOf("operator", "operatoroperator"), users+"/operator/token"
	for _, q := range []struct{ method, path, body string }{
		{"GET", token, ""}, {"POST", "/api/v3/profiles", `{"Name":"late"}`},
		{"POST", "/api/v3/system/upgrade", "archive"}, {"POST", "/api/v3/system/upgrade/stage", "archive"},
		{"PATCH", "/api/v3/profiles", "[]"},
	} {
		auth := m.tokenOf(t, operator, "operator", "")
		m.late(t, auth, q.method, q.path, q.body, fsm.OpTokenRevoke, fsm.TokenRevoke{User: "operator", ID: m.tokensOf(t, "operator")[0].ID})
	}
	m.late(t, operator, "GET", token, "", fsm.OpUserRole, fsm.UserRole{Name: "operator", Role: "viewer"})
	m.late(t, operator, "GET", token, "", fsm.OpUserPassword, fsm.UserPassword{Name: "operator", Password: "other"})
	m.late(t, passwordOf("viewer", "viewerviewer"), "GET", users+"/viewer/token", "", fsm.OpUserDelete, fsm.UserDelete{Name: "viewer"})
}
