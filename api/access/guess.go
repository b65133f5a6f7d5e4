package access

import (
	"context"
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"net/netip"
	"sync"
	"time"
	"unicode/utf8"

	lru "github.com/hashicorp/golang-lru/v2"
	"golang.org/x/sync/singleflight"

	"github.com/theseusd/theseus/model"
)

const (
	loginsKept = 1024 // capacity of each login cache
	hashers    = 2    // passwords hashed at once: each takes a core and 19 MiB
)

// guess is a submitted password and the hash that it must match.
type guess struct {
	from     netip.Prefix
	name     string
	password string
	phc      string
}

// guessResult is the cached result of a guess.
type guessResult int

const (
	unknown guessResult = iota
	right
	wrong
)

// digest identifies a guess without revealing it.
type digest [sha256.Size]byte

// logins caches login results. All of its state can be rebuilt.
type logins struct {
	key     [32]byte           // HMAC key, private to this process
	checks  singleflight.Group // keyed by the digest of the guess
	hashing chan struct{}

	mu           sync.Mutex // guards the fields below
	throttle     throttle
	validGuesses *lru.Cache[digest, struct{}] // kept apart from wrong guesses, so that guessing evicts no valid login
	wrongs       *lru.Cache[digest, struct{}]
	tokens       *lru.Cache[string, verifiedToken]
	pruned       time.Time // when this process last pruned expired tokens
}

func newLogins() *logins {
	l := &logins{hashing: make(chan struct{}, hashers), throttle: newThrottle(),
		validGuesses: newCache[digest, struct{}](loginsKept), wrongs: newCache[digest, struct{}](loginsKept), tokens: newCache[string, verifiedToken](loginsKept)}
	rand.Read(l.key[:]) // never fails, says crypto/rand
	return l
}

// newCache returns an LRU cache.
func newCache[K comparable, V any](size int) *lru.Cache[K, V] {
	c, err := lru.New[K, V](size)
	if err != nil {
		panic(err) // size is not positive
	}
	return c
}

// digest returns the cache key of a guess. It depends on the network and the user's current password hash.
func (l *logins) digest(g guess) digest {
	m := hmac.New(sha256.New, l.key[:])
	for _, part := range []string{g.from.String(), g.name, g.password, g.phc} {
		sum := sha256.Sum256([]byte(part))
		m.Write(sum[:])
	}
	return digest(m.Sum(nil))
}

// fits reports whether a guess is right. Concurrent requests with the same guess share one check.
func (l *logins) fits(ctx context.Context, g guess) (bool, error) {
	key := l.digest(g)
	answer := l.checks.DoChan(string(key[:]), func() (any, error) { return l.check(key, g) })
	select {
	case a := <-answer:
		return a.Val == true, a.Err
	case <-ctx.Done():
		return false, ctx.Err()
	}
}

func (l *logins) check(key digest, g guess) (bool, error) {
	if found, err := l.cachedResult(key, g.from, time.Now()); found != unknown || err != nil {
		return found == right, err
	}
	l.hashing <- struct{}{}
	defer func() { <-l.hashing }()
	fits, err := PasswordFits(g.phc, g.password)
	l.mu.Lock()
	defer l.mu.Unlock()
	switch {
	case fits:
		l.validGuesses.Add(key, struct{}{})
		l.throttle.of(g.from).failures.forgive()
	case err == nil:
		l.wrongs.Add(key, struct{}{})
	}
	return fits, err
}

// forget takes back the failure of a guess that was checked against an outdated hash.
func (l *logins) forget(g guess) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.wrongs.Remove(l.digest(g)) {
		l.throttle.of(g.from).failures.forgive()
	}
}

// cachedResult returns the cached result of a guess, or an error if its network is throttled. A new guess
// counts as a failure immediately, so parallel guesses gain nothing. A repeated wrong password is not
// counted, so a program with an old password locks no one out. Logins that succeeded earlier keep working on
// a throttled network, but only until too many other passwords have been refused. Otherwise an attacker could
// keep guessing until one was accepted.
func (l *logins) cachedResult(key digest, from netip.Prefix, now time.Time) (guessResult, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	left := l.throttle.of(from)
	wait := left.failures.wait(now)
	if closed := left.refusals.wait(now); wait > 0 && closed > 0 {
		return unknown, throttled(max(wait, closed))
	}
	if _, ok := l.validGuesses.Get(key); ok {
		return right, nil
	}
	_, again := l.wrongs.Get(key)
	switch {
	case wait > 0 && !again:
		left.refusals.add(now)
		fallthrough
	case wait > 0:
		return unknown, throttled(wait)
	case again:
		return wrong, nil
	}
	left.failures.add(now)
	return unknown, nil
}

// minPasswordLength is the minimum length of a new password in characters.
const minPasswordLength = 8

// Hash hashes a new password, with limited concurrency.
func (a *Control) Hash(ctx context.Context, password string) (string, error) {
	if length := utf8.RuneCountInString(password); length < minPasswordLength {
		return "", model.Problemf(model.Malformed, "Password: it has %d characters, but needs at least %d", length, minPasswordLength)
	}
	select {
	case a.logins.hashing <- struct{}{}:
		defer func() { <-a.logins.hashing }()
		return HashPassword(password), nil
	case <-ctx.Done():
		return "", ctx.Err()
	}
}

// NoPassword returns the hash for a user who has no password yet.
func NoPassword() string { return HashOfNobody() }
