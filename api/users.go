package api

import (
	"bytes"
	"cmp"
	"errors"
	"net/http"
	"regexp"
	"slices"
	"sync"
	"time"

	"github.com/theseusd/theseus/api/access"
	"github.com/theseusd/theseus/api/rest"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
)

// userName excludes the colon, which ends the name in a login. The name "theseusd" is reserved
// for the members' own actions.
var userName = sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(`^[a-zA-Z][a-zA-Z0-9._@-]{0,63}$`) })

// empty is a field that Digital Rebar's clients send, and that must be empty here.
type empty struct{}

func (*empty) UnmarshalJSON(raw []byte) error {
	if slices.Contains([]string{"null", `""`, "false", "[]", "{}"}, string(bytes.TrimSpace(raw))) {
		return nil
	}
	return errors.New("only \"Name\", \"Roles\" and \"Password\" can be set for a user; the other fields must be empty")
}

// userRequest is a user in a request.
type userRequest struct {
	Name     string
	Roles    []string
	Password string

	Validated, Available                                                                              bool // echoed from a response
	ReadOnly, Errors, Meta, Endpoint, Bundle, Description, Documentation, Secret, PasswordHash, Token empty
}

// role returns the requested role.
func (u userRequest) role() (string, error) {
	if len(u.Roles) == 1 && access.Role(u.Roles[0]).Covers(access.Viewer) {
		return u.Roles[0], nil
	}
	return "", model.Problemf(model.Malformed, "Roles %q: expected one of %q", u.Roles, access.Roles())
}

// userError translates a command's error into a problem about the user.
func userError(name string, err error) error {
	switch {
	case errors.Is(err, fsm.ErrNotFound):
		return model.Problemf(model.NotFound, "Not Found").About("users", name)
	case errors.Is(err, fsm.ErrExists):
		return model.Problemf(model.Conflict, "already exists").About("users", name)
	case errors.Is(err, fsm.ErrConflict):
		return model.Problemf(model.Conflict, "%s is the last admin with a password: give another user a password and the role admin first", name).About("users", name)
	}
	return err
}

func accountOf(u model.User) model.Account {
	return model.Account{Validated: true, Available: true, Errors: []string{}, Name: u.Name, Roles: []string{u.Role}}
}

// account returns the named user from the current records.
func (a *API) account(name string) (model.Account, error) {
	u, err := fsm.Find(a.Store, (*fsm.View).User, name)
	return accountOf(u), userError(name, err)
}

func (a *API) listUsers(http.Header, *http.Request) (int, any, error) {
	all := []model.Account{}
	users, err := fsm.Read(a.Store, (*fsm.View).Users)
	for _, u := range users {
		all = append(all, accountOf(u))
	}
	return http.StatusOK, all, err
}

// getUser returns the caller's own user, or any user to an admin. It does not reveal whether other
// users exist.
func (a *API) getUser(_ http.Header, r *http.Request) (int, any, error) {
	name, who := rest.Name(r), access.LoginOf(r)
	if who.Role != access.Admin && who.User != name {
		return 0, nil, model.Problemf(model.Forbidden, "%s may not view other users: ask an admin", who.User).About("users", name)
	}
	u, err := a.account(name)
	return http.StatusOK, u, err
}

// createUser adds a user. The default role is viewer, and a user without a password cannot log in with
// one.
func (a *API) createUser(_ http.Header, r *http.Request) (int, any, error) {
	var ask userRequest
	if err := rest.ReadStrict(r, &ask); err != nil {
		return 0, nil, err
	}
	if !userName().MatchString(ask.Name) || ask.Name == "theseusd" {
		return 0, nil, model.Problemf(model.Refused, "Name %q: it must begin with a letter, followed by letters, digits, - _ . or @, have at most 64 characters, and not be \"theseusd\"", ask.Name).About("users", ask.Name)
	}
	if len(ask.Roles) == 0 {
		ask.Roles = []string{string(access.Viewer)}
	}
	role, err := ask.role()
	if err != nil {
		return 0, nil, err
	}
	u := model.User{Name: ask.Name, Role: role, Password: access.NoPassword()}
	if ask.Password != "" {
		if u.Password, err = a.access.Hash(r.Context(), ask.Password); err != nil {
			return 0, nil, err
		}
	}
	err = a.access.Write(r, fsm.OpUserCreate, fsm.UserCreate{User: u})
	return http.StatusCreated, accountOf(u), userError(u.Name, err)
}

// changeRole replaces a user's role, the only field that can be replaced.
func (a *API) changeRole(_ http.Header, r *http.Request) (int, any, error) {
	var ask userRequest
	if err := rest.ReadStrict(r, &ask); err != nil {
		return 0, nil, err
	}
	return a.updateUser(r, ask)
}

// patchUser is changeRole for a request with a patch.
func (a *API) patchUser(_ http.Header, r *http.Request) (int, any, error) {
	patch, err := rest.ReadPatch(r)
	if err != nil {
		return 0, nil, err
	}
	u, err := a.account(r.PathValue("name"))
	if err != nil {
		return 0, nil, err
	}
	var ask userRequest
	if err := patch.Apply(u, &ask); err != nil {
		return 0, nil, err
	}
	if ask.Name == u.Name && ask.Password == "" && slices.Equal(ask.Roles, u.Roles) {
		return http.StatusOK, u, nil
	}
	return a.updateUser(r, ask)
}

// updateUser applies the replaceable fields of ask to a user.
func (a *API) updateUser(r *http.Request, ask userRequest) (int, any, error) {
	name := r.PathValue("name")
	if ask.Name != "" && ask.Name != name {
		return 0, nil, model.Problemf(model.Refused, "Name %q: a user cannot be renamed", ask.Name).About("users", name)
	}
	if ask.Password != "" {
		return 0, nil, model.Problemf(model.Malformed, "Password: send it to PUT /api/v3/users/%s/password", name)
	}
	role, err := ask.role()
	if err != nil {
		return 0, nil, err
	}
	return a.changeUser(r, fsm.OpUserRole, fsm.UserRole{Name: name, Role: role})
}

// changeUser commits a command about a user, and returns the user.
func (a *API) changeUser(r *http.Request, op fsm.Op, body any) (int, any, error) {
	name := r.PathValue("name")
	err := a.access.Write(r, op, body)
	if err != nil {
		return 0, nil, userError(name, err)
	}
	u, err := a.account(name)
	return http.StatusOK, u, err
}

// deleteUser removes a user and returns its last state.
func (a *API) deleteUser(_ http.Header, r *http.Request) (int, any, error) {
	name := r.PathValue("name")
	u, err := a.account(name)
	if err != nil {
		return 0, nil, err
	}
	err = a.access.Write(r, fsm.OpUserDelete, fsm.UserDelete{Name: name})
	return http.StatusOK, u, userError(name, err)
}

// managed returns the user that the request names, if the caller may manage that user's login.
func managed(r *http.Request) (name string, err error) {
	name = r.PathValue("name")
	if !access.LoginOf(r).Manages(name) {
		err = model.Problemf(model.Forbidden, "log in with the password of %s, or as an admin", name).About("users", name)
	}
	return name, err
}

// passwordRequest is a new password.
type passwordRequest struct{ Password string }

// checkVoter keeps root on an observer from becoming an admin. A voter holds the key of the API's CA anyway.
func (a *API) checkVoter() error {
	m, err := fsm.Find(a.Store, (*fsm.View).Member, a.Self.ID)
	if err == nil && m.Observer {
		return model.Problemf(model.Forbidden,
			"%s is an observer: set the password of admin on a voter, which `theseus status` names", m.Name)
	}
	return err
}

func (a *API) changePassword(_ http.Header, r *http.Request) (int, any, error) {
	name, err := managed(r)
	if a.access.ResetsAdmin(r) {
		err = a.checkVoter()
	}
	if err != nil {
		return 0, nil, err
	}
	var ask passwordRequest
	if err := rest.ReadStrict(r, &ask); err != nil {
		return 0, nil, err
	}
	hash, err := a.access.Hash(r.Context(), ask.Password)
	if err != nil {
		return 0, nil, err
	}
	return a.changeUser(r, fsm.OpUserPassword, fsm.UserPassword{Name: name, Password: hash})
}

// listTokens returns the unexpired tokens, soonest expiry first.
func (a *API) listTokens(_ http.Header, r *http.Request) (int, any, error) {
	name, err := managed(r)
	if err != nil {
		return 0, nil, err
	}
	all, now := []model.TokenInfo{}, time.Now().UTC().Format(time.RFC3339)
	err = a.Store.View(func(v *fsm.View) error {
		u, err := v.User(name)
		if err != nil {
			return err
		}
		tokens, err := v.LoginTokens(name)
		for _, t := range tokens {
			if t.Expires > now {
				all = append(all, model.TokenInfo{ID: t.ID(), User: name, Role: string(access.RoleOf(t, u)), Made: t.Made, Expires: t.Expires, Parent: t.Parent})
			}
		}
		return err
	})
	slices.SortFunc(all, func(a, b model.TokenInfo) int {
		return cmp.Or(cmp.Compare(a.Expires, b.Expires), cmp.Compare(a.ID, b.ID))
	})
	return http.StatusOK, all, userError(name, err)
}

// currentToken is the alias for the request's own token.
const currentToken = "current"

// revoked returns the user and ID of the token to revoke. Any token may revoke itself, which is a
// logout.
func revoked(r *http.Request) (name, id string, err error) {
	name, id = r.PathValue("name"), r.PathValue("id")
	who := access.LoginOf(r)
	if id == currentToken {
		if who.Token == "" {
			return name, id, model.Problemf(model.Malformed, "%s is logged in with a password, not a token: specify the token's ID", who.User).About("users", name)
		}
		id = who.Token
	}
	if who.User != name || who.Token != id {
		_, err = managed(r)
	}
	return name, id, err
}

// revokeToken revokes a token and all tokens created with it.
func (a *API) revokeToken(_ http.Header, r *http.Request) (int, any, error) {
	name, id, err := revoked(r)
	if err != nil {
		return 0, nil, err
	}
	err = a.access.Write(r, fsm.OpTokenRevoke, fsm.TokenRevoke{User: name, ID: id})
	if errors.Is(err, fsm.ErrNotFound) {
		err = model.Problemf(model.NotFound, "%s has no token %q", name, id).About("users", name)
	}
	return http.StatusOK, rest.Empty{}, err
}
