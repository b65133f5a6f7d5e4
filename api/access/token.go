package access

import (
	"cmp"
	"context"
	"crypto/rand"
	"crypto/sha256"
	"encoding/base64"
	"encoding/hex"
	"errors"
	"net/http"
	"net/netip"
	"slices"
	"time"

	"github.com/theseusd/theseus/internal/graceful"
	"github.com/theseusd/theseus/internal/text/timetext"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
)

const tokenSize = 32 // random bytes in a token

// verifiedToken is a token as read at one store index.
type verifiedToken struct {
	token model.Token
	role  Role // the effective role
	index uint64
}

// byToken finds the user of a token.
func (a *Control) byToken(ctx context.Context, host, secret string) (Login, error) {
	if !tokenShaped(secret) {
		return Login{}, badToken()
	}
	hash := tokenHash(secret)
	t, err := a.findToken(ctx, guess{from: graceful.Network(host), password: secret}, hash)
	if errors.Is(err, fsm.ErrNotFound) {
		return Login{}, badToken()
	}
	if err != nil {
		return Login{}, err
	}
	expires := timetext.Stored(t.token.Expires)
	if t.token.Join || !time.Now().Before(expires) {
		return Login{}, badToken()
	}
	return Login{User: t.token.User, Role: t.role, Token: t.token.ID(), Ends: expires, hash: hash}, nil
}

// findToken reads a token by its hash. Another member may have just issued it, so an unknown token is looked
// up again after this member has caught up.
func (a *Control) findToken(ctx context.Context, shown guess, hash string) (verifiedToken, error) {
	t, err := a.tokenAt(hash)
	if !errors.Is(err, fsm.ErrNotFound) || a.logins.wrongs.Contains(a.logins.digest(shown)) {
		return t, err
	}
	if err := a.catchUp(ctx, !a.logins.mayLookUp(shown.from, time.Now())); err != nil {
		return t, model.Problemf(model.Unavailable, "this member does not know the token and cannot look it up, because no leader responds: try again, or use a user name and password, which need no leader: `THESEUS_KEY=user:password theseus ...`")
	}
	if t, err = a.tokenAt(hash); errors.Is(err, fsm.ErrNotFound) {
		a.logins.wrongs.Add(a.logins.digest(shown), struct{}{})
	}
	return t, err
}

// tokenShaped reports whether a string has the form of a token. Each secret has one encoding: line breaks,
// which base64 ignores, are refused.
func tokenShaped(secret string) bool {
	raw, err := base64.RawURLEncoding.Strict().DecodeString(secret)
	return err == nil && len(raw) == tokenSize && len(secret) == base64.RawURLEncoding.EncodedLen(tokenSize)
}

func badToken() error {
	return unauthorized("the token is not valid or has expired: log in again")
}

// tokenAt reads a token whose user exists. The result is cached until the records change.
func (a *Control) tokenAt(hash string) (verifiedToken, error) {
	index := a.config.Records.Applied()
	if t, ok := a.logins.tokens.Get(hash); ok && t.index == index {
		return t, nil
	}
	t := verifiedToken{index: index}
	err := a.config.Records.View(func(v *fsm.View) (err error) {
		if t.token, err = v.Token(hash); err != nil || t.token.Join {
			return err
		}
		u, err := v.User(t.token.User)
		t.role = RoleOf(t.token, u)
		return err
	})
	if err == nil {
		a.logins.tokens.Add(hash, t)
	}
	return t, err
}

// mayLookUp reports whether an unknown token may be looked up in the cluster immediately. If so, it counts the
// lookup as a failed login.
func (l *logins) mayLookUp(from netip.Prefix, now time.Time) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	failures := &l.throttle.of(from).failures
	if failures.wait(now) > 0 {
		return false
	}
	failures.add(now)
	return true
}

func tokenHash(secret string) string {
	sum := sha256.Sum256([]byte(secret))
	return hex.EncodeToString(sum[:])
}

// Issue creates a token for r's caller with the given lifetime and role; "" means the caller's role. If the
// caller logged in with a token, the new one exceeds neither its expiry nor its role.
func (a *Control) Issue(r *http.Request, ttl time.Duration, role Role) (secret string, err error) {
	who, now := LoginOf(r), time.Now()
	if err := checkTokenRole(who.User, who.Role, role); err != nil {
		return "", err
	}
	if err := a.checkTokenLimit(who.User, now); err != nil {
		return "", err
	}
	ends := now.Add(ttl)
	if who.Token != "" && who.Ends.Before(ends) {
		ends = who.Ends
	}
	secret = newSecret()
	t := model.Token{Hash: tokenHash(secret), User: who.User, Expires: ends.UTC().Format(time.RFC3339)}
	if err := a.storeToken(a.Acting(r, who.User), t, role, now); err != nil {
		return "", err
	}
	if a.logins.pruneDue(now) {
		// Ignore the error: if pruning fails, a login an hour later tries again.
		_ = a.Write(r, fsm.OpTokenPrune, fsm.TokenPrune{Before: now.UTC().Format(time.RFC3339)})
	}
	return secret, nil
}

// checkTokenRole refuses a token whose role, if one is asked for, exceeds the role that its user has.
func checkTokenRole(user string, has, asked Role) error {
	if asked == "" || has.Covers(asked) {
		return nil
	}
	return model.Problemf(model.Forbidden,
		"role %q: %s has the role %q, and can create tokens only for that role or a lower one (%s, %s, %s)",
		asked, user, has, Viewer, Operator, Admin)
}

// tokensLimit caps a user's valid tokens. It is enough for a client that logs in for every command, a few
// times a minute.
const tokensLimit = 5000

// checkTokenLimit returns an error if the user has reached tokensLimit.
func (a *Control) checkTokenLimit(user string, now time.Time) error {
	all, err := fsm.Find(a.config.Records, (*fsm.View).LoginTokens, user)
	if err != nil || len(all) < tokensLimit {
		return err
	}
	valid := slices.DeleteFunc(all, func(t model.Token) bool { return t.Expires <= now.UTC().Format(time.RFC3339) })
	if len(valid) < tokensLimit {
		return nil
	}
	return model.Problemf(model.Conflict, "%s has %d valid tokens, the limit: revoke some with `theseus users revoke %s ID` (`theseus users tokens %s` lists them), or wait until some expire",
		user, len(valid), user, user).About("users", user)
}

// storeToken stores a token.
func (a *Control) storeToken(r *http.Request, t model.Token, role Role, now time.Time) error {
	who := LoginOf(r)
	t.Role, t.Parent, t.Made = string(cmp.Or(role, who.Role)), who.Token, now.UTC().Format(time.RFC3339)
	issue := fsm.TokenIssue{Token: t}
	if who.Token == "" {
		issue.Password = who.hash
	}
	err := a.Write(r, fsm.OpTokenIssue, issue)
	if errors.Is(err, fsm.ErrNotFound) { // the login has ended, but this member's records did not show that yet
		return loginEnded()
	}
	return err
}

func newSecret() string {
	var b [tokenSize]byte
	rand.Read(b[:]) // never fails, says crypto/rand
	return base64.RawURLEncoding.EncodeToString(b[:])
}

// pruneEvery is the interval at which expired tokens are deleted.
const pruneEvery = time.Hour

func (l *logins) pruneDue(now time.Time) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if now.Sub(l.pruned) < pruneEvery {
		return false
	}
	l.pruned = now
	return true
}
