package access

import (
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/theseusd/theseus/api/rest"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
)

// logIn returns the role that a user gets for a path.
func (m *member) logIn(path, user, password string, needed Role) (Role, error) {
	var role Role
	var err error
	router := rest.New(m.control.config.Log, func(err error) error { return err })
	router.Get(rest.Root+path, router.Endpoint(func(_ http.Header, r *http.Request) (int, any, error) {
		r, err = m.control.LogIn(r, needed)
		role = LoginOf(r).Role
		return http.StatusOK, rest.Empty{}, nil
	}))
	r := httptest.NewRequest(http.MethodGet, rest.Root+path, nil)
	r.SetBasicAuth(user, password)
	router.ServeHTTP(httptest.NewRecorder(), r)
	return role, err
}

// Hashing takes no time on the fake clock, so counted failures would throttle the last users.
func TestLagging_NewUsersAndPasswords(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m, hash := newMember(t), HashPassword("new")
		for i := range failureBurst + 2 {
			u := model.User{Name: fmt.Sprint("user", i), Password: hash, Role: "viewer"}
			m.late = func() { m.must(t, fsm.OpUserCreate, fsm.UserCreate{User: u}) }
			if _, err := m.logIn("/info", u.Name, "new", Viewer); err != nil {
				t.Errorf("%s: %v", u.Name, err)
			}
		}
		m.late = func() { m.must(t, fsm.OpUserPassword, fsm.UserPassword{Name: "admin", Password: hash}) }
		if got := m.status(basicOf("new")); got != 200 {
			t.Errorf("a changed password: %d", got)
		}
	})
}

func TestLagging_RaisedRole(t *testing.T) {
	for path, needed := range map[string]Role{"/audit": Admin, "/users/eve/token": Viewer} {
		m := newMember(t)
		m.must(t, fsm.OpUserCreate, fsm.UserCreate{User: model.User{Name: "eve", Password: HashPassword("secret"), Role: "viewer"}})
		m.late = func() { m.must(t, fsm.OpUserRole, fsm.UserRole{Name: "eve", Role: "admin"}) }
		if role, err := m.logIn(path, "eve", "secret", needed); role != Admin || err != nil {
			t.Errorf("%s: role %q, %v", path, role, err)
		}
	}
}

func TestLagging_NoLeader(t *testing.T) {
	m := newMember(t)
	m.noIndex = errors.New("no leader")
	if got := m.status(basic); got != 200 || m.reads != 0 {
		t.Errorf("the right password: %d after %d consistent reads", got, m.reads)
	}
	if w := m.get("/info", basicOf("wrong")); w.Code != 401 || !strings.Contains(w.Body.String(), "no leader responds") {
		t.Errorf("a wrong password: %d %s", w.Code, w.Body)
	}
}
