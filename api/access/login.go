package access

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"strings"
	"time"

	"github.com/theseusd/theseus/api/rest"
	"github.com/theseusd/theseus/internal/graceful"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
)

// Login describes an authenticated caller.
type Login struct {
	User  string
	Role  Role
	Token string    // the token's ID; "" for a password login
	Ends  time.Time // the token's expiry
	hash  string    // the stored token or password hash that the login matched
}

// LoginOf returns the login that LogIn attached to r.
func LoginOf(r *http.Request) Login {
	who, _ := rest.Login(r).(Login)
	return who
}

// Manages reports whether the caller may change a user's login. Admins may, and so may that user when logged
// in with a password. Otherwise a viewer's or operator's token could be used to gain rights. An admin's token
// is allowed because it can create users anyway.
func (who Login) Manages(user string) bool {
	return who.Role == Admin || who.User == user && who.Token == ""
}

// WhoIs authenticates r by password or token (Basic), or by token (Bearer).
func (a *Control) WhoIs(r *http.Request) (Login, error) {
	if rest.Inside(r) {
		return Login{User: "theseusd", Role: Admin}, nil
	}
	if name, password, ok := r.BasicAuth(); ok {
		return a.byBasic(r.Context(), rest.RemoteHost(r), name, password)
	}
	if token, ok := bearer(r); ok {
		return a.byToken(r.Context(), rest.RemoteHost(r), token)
	}
	return Login{}, unauthorized("log in with a user and password, or with a token")
}

// bearer returns r's bearer token.
func bearer(r *http.Request) (token string, ok bool) {
	kind, token, _ := strings.Cut(r.Header.Get("Authorization"), " ")
	return strings.TrimSpace(token), strings.EqualFold(kind, "Bearer")
}

// badCredentials returns the same error for an unknown user and a wrong password.
func badCredentials() error {
	return unauthorized("bad credentials: the user or the password is wrong; until it is changed, the initial admin password is in the file admin-password in the first member's data directory")
}

func unauthorized(message string) error {
	return &model.Problem{Kind: model.Unauthorized, Messages: []string{message}}
}

// byBasic accepts a password or, as Docker Trusted Registry does, one of the user's tokens.
func (a *Control) byBasic(ctx context.Context, host, name, secret string) (Login, error) {
	if !tokenShaped(secret) {
		return a.byPassword(ctx, host, name, secret)
	}
	if _, err := a.findToken(ctx, guess{from: graceful.Network(host), password: secret}, tokenHash(secret)); err != nil {
		who, wrong := a.byPassword(ctx, host, name, secret)
		if model.KindOf(wrong) == model.Unauthorized && model.KindOf(err) == model.Unavailable {
			wrong = err // the supplied password may still be a valid token
		}
		return who, wrong
	}
	who, err := a.byToken(ctx, host, secret)
	if err == nil && who.User != name {
		return Login{}, badCredentials()
	}
	return who, err
}

// byPassword checks a user's password. It reads the record each time, so a new password takes effect
// immediately. Cached results are tied to the stored hash.
func (a *Control) byPassword(ctx context.Context, host, name, password string) (Login, error) {
	g := guess{from: graceful.Network(host), name: name, password: password}
	who, stale, err := a.tryPassword(ctx, g)
	if model.KindOf(err) != model.Unauthorized {
		return who, err
	}
	if a.catchUp(ctx, true) != nil {
		return who, unauthorized(err.Error() + "; no leader responds, so this member may not know a new user or password yet")
	}
	if u, _, readErr := a.userOrNobody(name); readErr != nil || u.Password == stale.phc {
		return who, cmp.Or(readErr, err)
	}
	a.logins.forget(stale)
	who, _, err = a.tryPassword(ctx, g)
	return who, err
}

// tryPassword checks a guess against this member's records. It also returns the guess with the hash that was used.
func (a *Control) tryPassword(ctx context.Context, g guess) (Login, guess, error) {
	u, known, err := a.userOrNobody(g.name)
	if err != nil {
		return Login{}, g, err
	}
	g.phc = u.Password
	fits, err := a.logins.fits(ctx, g)
	if err != nil || !fits || !known {
		return Login{}, g, cmp.Or(err, badCredentials())
	}
	return Login{User: g.name, Role: Role(u.Role), hash: u.Password}, g, nil
}

// userOrNobody reads a user. An unknown user gets a hash too, so that the time of a refusal reveals no names.
func (a *Control) userOrNobody(name string) (u model.User, known bool, err error) {
	u, err = fsm.Find(a.config.Records, (*fsm.View).User, name)
	if errors.Is(err, fsm.ErrNotFound) {
		return model.User{Password: HashOfNobody()}, false, nil
	}
	return u, err == nil, err
}
