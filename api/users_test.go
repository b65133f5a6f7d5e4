package api

import (
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/theseusd/theseus/api/rest"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store"
	"github.com/theseusd/theseus/store/fsm"
)

const users = rest.Root + "/users"

// memberWithUsers returns a member with a user of each role. Each password is the user's name twice.
func memberWithUsers(t *testing.T) *member {
	t.Helper()
	m := newMemberOf(t, model.Cluster{ID: "c1", Version: "1.0.0", Level: fsm.Level})
	m.SetReady(m.deps())
	for _, role := range []string{"viewer", "operator"} {
		m.want(t, "POST", users, `{"Name":"`+role+`","Roles":["`+role+`"],"Password":"`+role+role+`"}`, 201, "")
	}
	return m
}

// as sends a request with another login, and checks the status.
func (m *member) as(t *testing.T, auth, method, path, body string, status int) string {
	t.Helper()
	w := m.do(method, path, body, "Authorization", auth)
	if w.Code != status {
		t.Errorf("%s %s: got %d %s, want %d", method, path, w.Code, w.Body, status)
	}
	checkShape(t, method+" "+path, w.Result(), w.Body.Bytes())
	return w.Body.String()
}

func passwordOf(user, password string) string {
	r, _ := http.NewRequest("GET", "/", nil)
	r.SetBasicAuth(user, password)
	return r.Header.Get("Authorization")
}

// tokenOf requests a token with the given login.
func (m *member) tokenOf(t *testing.T, auth, user, query string) string {
	t.Helper()
	var answer struct{ Token string }
	if err := json.Unmarshal([]byte(m.as(t, auth, "GET", users+"/"+user+"/token"+query, "", 200)), &answer); err != nil {
		t.Fatal(err)
	}
	return "Bearer " + answer.Token
}

func (m *member) tokensOf(t *testing.T, user string) (all []model.TokenInfo) {
	t.Helper()
	if err := json.Unmarshal(m.want(t, "GET", users+"/"+user+"/tokens", "", 200, "").Body.Bytes(), &all); err != nil {
		t.Fatal(err)
	}
	return all
}

func TestUsers_Lifecycle(t *testing.T) {
	m := memberWithUsers(t)
	const bob = `{"Validated":true,"Available":true,"ReadOnly":false,"Errors":[],"Name":"bob","Roles":["viewer"]}`
	m.want(t, "POST", users, `{"Name":"bob","Meta":{},"Description":"","Validated":false}`, 201, bob) // as a real drpcli does
	m.want(t, "POST", users, `{"Name":"bob"}`, 409, "")
	m.want(t, "GET", users+"/bob", "", 200, bob)
	m.as(t, passwordOf("bob", ""), "GET", "/api/v3/info", "", 401)
	m.want(t, "PUT", users+"/bob/password", `{"Password":"bob's own"}`, 200, bob)
	m.as(t, passwordOf("bob", "bob's own"), "GET", "/api/v3/info", "", 200)
	m.as(t, passwordOf("bob", "bob's own"), "POST", "/api/v3/system/upgrade/pause", "", 403)
	m.as(t, passwordOf("bob", "bob's own"), "GET", users+"/bob", "", 200)
	for _, other := range []string{"", "/admin", "/nobody"} {
		m.as(t, passwordOf("bob", "bob's own"), "GET", users+other, "", 403)
	}
	m.want(t, "PUT", users+"/bob", `{"Name":"bob","Roles":["operator"]}`, 200, strings.Replace(bob, "viewer", "operator", 1))
	m.upgrader.profile = &model.Profile{}
	m.as(t, passwordOf("bob", "bob's own"), "POST", "/api/v3/system/upgrade/pause", "", 202)
	if got := m.want(t, "GET", users, "", 200, "").Body.String(); strings.Contains(got, "argon2") || !strings.Contains(got, `"bob"`) {
		t.Errorf("the users: %s", got)
	}
	m.want(t, "DELETE", users+"/bob", "", 200, "")
	m.as(t, passwordOf("bob", "bob's own"), "GET", "/api/v3/info", "", 401)
	m.want(t, "DELETE", users+"/bob", "", 404, "")
	m.want(t, "PUT", users+"/bob", `{"Roles":["viewer"]}`, 404, "")
}

func TestUsers_DrpcliPatch(t *testing.T) {
	m := memberWithUsers(t)
	path := users + "/viewer"
	m.want(t, "PATCH", path, `[{"op":"test","path":"/Roles","from":"","value":["viewer"]},{"op":"replace","path":"/Roles","from":"","value":["operator"]}]`, 200, "")
	for _, row := range []struct {
		body   string
		status int
		says   string
	}{
		{`[{"op":"test","path":"/Name","from":"","value":"viewer"},{"op":"test","path":"/Roles","from":"","value":["viewer"]},{"op":"replace","path":"/Roles","from":"","value":["admin"]}]`, 409, "Patch error at line 1: Test op failed."},
		{`[{"op":"replace","path":"/Name","from":"","value":"other"}]`, 422, "cannot be renamed"},
		{`[{"op":"add","path":"/Password","from":"","value":"x"}]`, 400, "/password"},
		{`[{"op":"remove","path":"/Nothing","from":"","value":null}]`, 400, "Patch error at line 0"},
		{`[{"op":"add","path":"/Description","from":"","value":"d"}]`, 400, "must be empty"},
		{`{"Roles":["king"]}`, 400, "expected one of"},
		{`{"Roles":`, 400, "expected JSON"},
		{`7`, 400, "expected an object"},
	} {
		if got := m.want(t, "PATCH", path, row.body, row.status, "").Body.String(); !strings.Contains(got, row.says) {
			t.Errorf("%s: %s, want %q", row.body, got, row.says)
		}
	}
	const operator = `{"Validated":true,"Available":true,"ReadOnly":false,"Errors":[],"Name":"viewer","Roles":["operator"]}`
	m.want(t, "GET", path, "", 200, operator)
	m.want(t, "PATCH", path, `[]`, 200, operator)
	m.want(t, "PATCH", path, `{"Roles":["viewer"]}`, 200, strings.Replace(operator, `["operator"]`, `["viewer"]`, 1))
	m.want(t, "PATCH", users+"/nobody", `[]`, 404, "")
}

func TestUsers_InvalidChangesNothing(t *testing.T) {
	m := memberWithUsers(t)
	before := m.stateSnapshot()
	for _, row := range []struct {
		method, path, body string
		status             int
		says               string
	}{
		{"POST", "", `{"Name":"a:b"}`, 422, "Name"},
		{"POST", "", `{"Name":""}`, 422, "Name"},
		{"POST", "", `{"Name":"theseusd"}`, 422, "Name"},
		{"POST", "", `{"Name":"bob","Roles":["root"]}`, 400, "Roles"},
		{"POST", "", `{"Name":"bob","Roles":["viewer","admin"]}`, 400, "Roles"},
		{"POST", "", `{"Name":"bob","Role":"admin"}`, 400, "Role"},
		{"POST", "", `{"Name":"bob","Description":"x"}`, 400, "other fields"},
		{"POST", "", `{"Name":"bob","Password":"short"}`, 400, "Password"},
		{"POST", "", `{"Name":"bob","Password":"пароль"}`, 400, "it has 6 characters"},
		{"PUT", "/viewer", `{"Name":"bob","Roles":["viewer"]}`, 422, "renamed"},
		{"PUT", "/viewer", `{}`, 400, "Roles"},
		{"PUT", "/viewer", `{"Roles":["viewer"],"Password":"long enough"}`, 400, "/password"},
		{"PUT", "/viewer/password", `{}`, 400, "Password"},
		{"PUT", "/admin", `{"Roles":["operator"]}`, 409, "last admin with a password"},
		{"DELETE", "/admin", "", 409, "last admin with a password"},
	} {
		if got := m.want(t, row.method, users+row.path, row.body, row.status, "").Body.String(); !strings.Contains(got, row.says) {
			t.Errorf("%s %s %s: %s", row.method, row.path, row.body, got)
		}
		if row.status == 409 {
			before = m.stateSnapshot() // the store, not the handler, refuses the following requests
		}
	}
	if after := m.stateSnapshot(); after != before {
		t.Errorf("changed %s to %s", before, after)
	}
}

func TestToken_LifetimeLimitedByParent(t *testing.T) {
	m := memberWithUsers(t)
	short := m.tokenOf(t, m.basic, "admin", "?ttl=60&role=operator")
	m.as(t, short, "GET", users, "", 403)
	m.as(t, short, "GET", users+"/admin/token?role=admin", "", 403)
	m.as(t, short, "PUT", users+"/admin/password", `{"Password":"long enough"}`, 403)
	m.as(t, short, "GET", users+"/admin/tokens", "", 403)
	next := m.tokenOf(t, short, "admin", "?ttl=7200") // as drpcli does at each login
	m.as(t, next, "GET", users, "", 403)
	m.as(t, next, "GET", "/api/v3/profiles", "", 200)
	tokens := m.tokensOf(t, "admin")
	if len(tokens) != 2 || tokens[0].Expires != tokens[1].Expires || tokens[0].Role != "operator" || tokens[1].Role != "operator" {
		t.Errorf("token derived from a one-minute token: %+v", tokens)
	}

	old := m.tokenOf(t, passwordOf("operator", "operatoroperator"), "operator", "")
	m.want(t, "PUT", users+"/operator", `{"Roles":["viewer"]}`, 200, "")
	m.as(t, old, "POST", "/api/v3/profiles", sent, 403)
	m.want(t, "PUT", users+"/operator", `{"Roles":["admin"]}`, 200, "")
	m.as(t, old, "GET", users, "", 403)
}

func TestToken_CountLimit(t *testing.T) {
	m := memberWithUsers(t)
	const limit = 5000
	hold := func(from, until int, expires string) {
		var entries []store.Entry
		for i := range until - from {
			token := model.Token{Hash: fmt.Sprintf("%064d", from+i), User: "viewer", Role: "viewer", Expires: expires}
			m.cluster.index++
			entries = append(entries, store.Entry{Index: m.cluster.index, Term: 1, Data: fsm.New(fsm.OpTokenPut, fsm.TokenPut{Token: token}).Encode()})
		}
		for _, a := range m.cluster.store.Apply(entries) {
			if a.Err() != nil {
				t.Fatal(a.Err())
			}
		}
	}
	viewer, path := passwordOf("viewer", "viewerviewer"), users+"/viewer/token"
	hold(0, limit-1, "2999-01-01T00:00:00Z")
	hold(limit, limit+5, "2020-01-01T00:00:00Z")
	m.as(t, viewer, "GET", path, "", 200)
	if got := m.as(t, viewer, "GET", path, "", 409); !strings.Contains(got, "viewer has 5000 valid tokens, the limit: revoke some with `theseus users revoke viewer ID`") {
		t.Errorf("one more: %s", got)
	}
	m.as(t, passwordOf("operator", "operatoroperator"), "GET", users+"/operator/token", "", 200)
	m.as(t, viewer, "DELETE", users+"/viewer/tokens/"+m.tokensOf(t, "viewer")[0].ID, "", 200)
	m.as(t, viewer, "GET", path, "", 200)
}

func TestToken_RevocationCascades(t *testing.T) {
	m := memberWithUsers(t)
	password := passwordOf("viewer", "viewerviewer")
	first := m.tokenOf(t, password, "viewer", "")
	next := m.tokenOf(t, first, "viewer", "")
	other := m.tokenOf(t, password, "viewer", "?ttl=60")
	for _, one := range m.tokensOf(t, "viewer") {
		if made, err := time.Parse(time.RFC3339, one.Made); err != nil || time.Since(made) > time.Hour || one.User != "viewer" {
			t.Errorf("%+v: %v", one, err)
		}
		if one.Parent != "" {
			m.as(t, next, "DELETE", users+"/viewer/tokens/"+one.Parent, "", 403)
			m.as(t, passwordOf("operator", "operatoroperator"), "DELETE", users+"/viewer/tokens/"+one.Parent, "", 403)
			m.as(t, password, "DELETE", users+"/viewer/tokens/"+one.Parent, "", 200)
			m.as(t, password, "DELETE", users+"/viewer/tokens/"+one.Parent, "", 404)
		}
	}
	m.as(t, first, "GET", "/api/v3/info", "", 401)
	m.as(t, next, "GET", "/api/v3/info", "", 401)
	m.as(t, other, "GET", "/api/v3/info", "", 200)
	m.as(t, password, "PUT", users+"/viewer/password", `{"Password":"another one"}`, 200)
	m.as(t, other, "GET", "/api/v3/info", "", 401)
	m.as(t, password, "GET", "/api/v3/info", "", 401)
}

func TestToken_Logout(t *testing.T) {
	m := memberWithUsers(t)
	password := passwordOf("viewer", "viewerviewer")
	mine, other := m.tokenOf(t, password, "viewer", ""), m.tokenOf(t, password, "viewer", "")
	const current = "/tokens/current"
	m.as(t, mine, "DELETE", users+"/operator"+current, "", 403)
	m.as(t, password, "DELETE", users+"/viewer"+current, "", 400)
	m.as(t, mine, "DELETE", users+"/viewer"+current, "", 200)
	m.as(t, mine, "GET", "/api/v3/info", "", 401)
	m.as(t, other, "GET", "/api/v3/info", "", 200)
}

func TestToken_ForAnotherUser(t *testing.T) {
	m := memberWithUsers(t)
	m.want(t, "POST", users, `{"Name":"ci","Roles":["operator"]}`, 201, "") // it has no password
	admin := m.tokenOf(t, m.basic, "admin", "?ttl=60")
	ci := m.tokenOf(t, admin, "ci", "?ttl=86400")
	m.as(t, ci, "GET", users+"/ci", "", 200)
	m.as(t, ci, "GET", users, "", 403)

	// The token has the user's role, and outlasts the admin's login.
	m.as(t, admin, "DELETE", users+"/admin/tokens/current", "", 200)
	m.as(t, ci, "GET", users+"/ci", "", 200)
	made := m.tokensOf(t, "ci")
	inAnHour := time.Now().Add(time.Hour).UTC().Format(time.RFC3339)
	if len(made) != 1 || made[0].Role != "operator" || made[0].Parent != "" || made[0].Expires < inAnHour {
		t.Fatalf("the tokens of ci are %+v", made)
	}
	line := m.acts(t, "?class=admin")[0]
	if line.By != "admin" || !strings.HasPrefix(line.What, "got a token for ci") {
		t.Errorf("the last line of the class admin is %+v", line)
	}
	m.want(t, "DELETE", users+"/ci/tokens/"+made[0].ID, "", 200, "")
	m.as(t, ci, "GET", users+"/ci", "", 401)

	m.want(t, "GET", users+"/ci/token?role=viewer", "", 200, "")
	m.want(t, "GET", users+"/ci/token?role=admin", "", 403, "")
	m.want(t, "GET", users+"/nobody/token", "", 404, "")
	lowered := m.tokenOf(t, m.basic, "admin", "?role=operator")
	for _, auth := range []string{passwordOf("operator", "operatoroperator"), lowered} {
		m.as(t, auth, "GET", users+"/viewer/token", "", 403)
		m.as(t, auth, "GET", users+"/nobody/token", "", 403)
	}
}
