package access

import (
	"cmp"
	"errors"
	"net/http"
	"time"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
)

// IssueFor is like Issue, but lets an admin name another user. That user's token is as if the user had logged in:
// it has the user's role or a lower one, and does not end with the admin's login.
func (a *Control) IssueFor(r *http.Request, user string, ttl time.Duration, role Role) (secret string, err error) {
	who, now := LoginOf(r), time.Now()
	if user == who.User {
		return a.Issue(r, ttl, role)
	}
	if err := a.Require(r, Admin, "create a token for another user"); err != nil {
		return "", err
	}
	u, err := a.currentUser(r, user)
	if err != nil {
		return "", err
	}
	if err := checkTokenRole(user, Role(u.Role), role); err != nil {
		return "", err
	}
	if err := a.checkTokenLimit(user, now); err != nil {
		return "", err
	}
	secret = newSecret()
	t := model.Token{
		Hash:    tokenHash(secret),
		User:    user,
		Role:    cmp.Or(string(role), u.Role),
		Made:    now.UTC().Format(time.RFC3339),
		Expires: now.Add(ttl).UTC().Format(time.RFC3339),
	}
	// The password's hash ties the token to this user, and not to a later one of the same name.
	err = a.Write(a.Acting(r, who.User), fsm.OpTokenIssue, fsm.TokenIssue{Token: t, Password: u.Password})
	if errors.Is(err, fsm.ErrNotFound) {
		const why = "no token was made, because %s was deleted or got a new password meanwhile: try again"
		return "", model.Problemf(model.Conflict, why, user).About("users", user)
	}
	if err != nil {
		return "", err
	}
	return secret, nil
}

// currentUser reads a user consistently, since another member may have just created or changed it.
func (a *Control) currentUser(r *http.Request, name string) (model.User, error) {
	if err := a.config.Cluster.ReadIndex(r.Context()); err != nil {
		return model.User{}, err
	}
	u, err := fsm.Find(a.config.Records, (*fsm.View).User, name)
	if errors.Is(err, fsm.ErrNotFound) {
		return u, model.Problemf(model.NotFound,
			"there is no such user: create it with `theseus users create`").About("users", name)
	}
	return u, err
}
