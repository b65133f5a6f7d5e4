package access

import (
	"encoding/base64"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/theseusd/theseus/api/rest"
	"github.com/theseusd/theseus/internal/graceful"
)

// basicOf returns the Basic login of user admin.
func basicOf(password string) string {
	return "Basic " + base64.StdEncoding.EncodeToString([]byte("admin:"+password))
}

// seen returns everything that a client can observe of a login's response.
func (m *member) seen(host, password string) string {
	r := httptest.NewRequest(http.MethodGet, rest.Root+"/info", nil)
	r.RemoteAddr = host + ":1234"
	r.Header.Set("Authorization", basicOf(password))
	r.Header.Set("X-Request-Id", "x")
	w := httptest.NewRecorder()
	m.router.ServeHTTP(w, r)
	return fmt.Sprint(w.Code, w.Header(), w.Body)
}

// throttle blocks a host's network for an hour.
func (m *member) throttle(host string) {
	m.control.logins.throttle.of(graceful.Network(host)).failures.until = time.Now().Add(time.Hour)
}

const (
	operator = "192.0.2.1"
	guesser  = "198.51.100.1"
)

func TestThrottle_HidesGuessResults(t *testing.T) {
	m := newMember(t)
	if got := m.status(basic); got != 200 { // from the operator's network
		t.Fatalf("good login: %d", got)
	}
	m.throttle(guesser)
	for i := range 3 * failureBurst {
		if good, bad := m.seen(guesser, "secret"), m.seen(guesser, fmt.Sprint("wrong", i)); good != bad || bad[:3] != "429" {
			t.Fatalf("after %d guesses the right password gets\n%s, and a wrong one\n%s", i, good, bad)
		}
	}
}

// An attacker on an operator's network is indistinguishable from the operator. The right password is accepted
// there, so the number of guesses must be limited.
func TestThrottle_LimitsGuessesFromKnownNetwork(t *testing.T) {
	m := newMember(t)
	token := m.token(t, basic)
	m.throttle(operator)
	answered := 0
	for m.seen(operator, "secret")[:3] == "200" {
		m.seen(operator, fmt.Sprint("wrong", answered))
		answered++
		if answered > 1000 {
			t.Fatal("password guesses are not limited")
		}
	}
	if answered < failureBurst {
		t.Errorf("the operator was locked out after %d guesses by others", answered)
	}
	if got := m.status("Bearer " + token); got != 200 {
		t.Errorf("a token of the same network: %d", got)
	}
}

func TestThrottle_ParallelGuesses(t *testing.T) {
	l := newLogins()
	phc, now := HashPassword("secret"), time.Now()
	for i := range 100 { // no guess has been hashed yet, as if all arrived at once
		g := guess{from: graceful.Network(guesser), name: "admin", password: fmt.Sprint(i), phc: phc}
		if _, err := l.cachedResult(l.digest(g), g.from, now); (err == nil) != (i < failureBurst) {
			t.Fatalf("guess %d: %v", i, err)
		}
	}
}

func TestThrottle_RepeatedWrongPasswordLocksNoOneOut(t *testing.T) {
	m := newMember(t)
	for range 2 * failureBurst {
		if got := m.status(basicOf("old")); got != 401 {
			t.Fatalf("the old password: %d", got)
		}
		if got := m.status("Bearer " + strings.Repeat("A", 43)); got != 401 {
			t.Fatalf("an old token: %d", got)
		}
	}
	if got := m.status(basic); got != 200 {
		t.Errorf("the operator at the same address: %d", got)
	}
}

func TestThrottle_ByNetwork(t *testing.T) {
	m := newMember(t)
	// On a busy machine a check can take as long as a failure is counted, so loop until the network is
	// throttled.
	for i := 0; m.seen(guesser, fmt.Sprint("wrong", i))[:3] == "401"; i++ {
		if i > 1000 {
			t.Fatal("a thousand failed logins are allowed")
		}
		m.control.logins.throttle.of(graceful.Network(guesser)).failures.add(time.Now())
	}
	if w := m.get("/info", basic); w.Code != 200 {
		t.Errorf("another network: %d %s", w.Code, w.Body)
	}
	m.throttle(operator)
	if w := m.get("/info", basicOf("other")); w.Code != 429 || w.Header().Get("Retry-After") == "" {
		t.Errorf("got %d, Retry-After %q", w.Code, w.Header().Get("Retry-After"))
	}
}

func TestLogin_NewPasswordTakesEffect(t *testing.T) {
	l := newLogins()
	one := guess{from: graceful.Network(operator), name: "admin", password: "secret", phc: "hash one"}
	if again := one; l.digest(one) != l.digest(again) {
		t.Errorf("not remembered")
	}
	for _, other := range []guess{
		{one.from, "admin", "secret", "hash two"}, {one.from, "admin", "other", "hash one"},
		{one.from, "admins", "ecret", "hash one"}, {graceful.Network(guesser), "admin", "secret", "hash one"},
	} {
		if l.digest(one) == l.digest(other) {
			t.Errorf("%v passes", other)
		}
	}
	if l.digest(one) == newLogins().digest(one) {
		t.Errorf("another process computes the same digest")
	}
}
