package rest

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/go-chi/chi/v5"

	"github.com/theseusd/theseus/internal/graceful"
	"github.com/theseusd/theseus/internal/trace"
)

// request holds a request's state. Only the request's goroutine uses it.
type request struct {
	id     string
	trace  trace.Place
	start  time.Time
	user   string     // "" if not logged in
	body   *body      // nil without a body
	at     Endpoint   // the matched endpoint
	query  url.Values // the accepted parameters
	drain  *drain     // shared with the router
	login  any        // see SetLogin
	route  chi.Context
	status int       // of the response
	begun  time.Time // start of a streamed response; otherwise zero

	recheck func() error // optional; see Recheck
}

type requestKey struct{}

// scope is one context that holds the request's state, its trace and its chi route. Adding them as three contexts
// would copy the request three times.
type scope struct {
	context.Context
	of *request
}

func (s scope) Value(key any) any {
	switch key {
	case requestKey{}:
		return s.of
	case trace.Key{}:
		return &s.of.trace
	case chi.RouteCtxKey:
		return &s.of.route
	}
	return s.Context.Value(key)
}

func requestOf(r *http.Request) *request { return r.Context().Value(requestKey{}).(*request) }

// Name returns the name in r's path, without the "Name:" prefix that Digital Rebar's clients may
// add.
func Name(r *http.Request) string { return strings.TrimPrefix(r.PathValue("name"), "Name:") }

// User returns the logged-in user, or "".
func User(r *http.Request) string { return requestOf(r).user }

// SetUser sets the logged-in user; "" means none.
func SetUser(r *http.Request, name string) {
	v := requestOf(r)
	if v.user = name; name == "" {
		return
	}
	graceful.LoggedIn(r.Context())
	if v.body != nil {
		v.body.within = 0
		v.endBody(v.body.leaving)
	}
}

// SetLogin stores the details of the login, for Login.
func SetLogin(r *http.Request, login any) { requestOf(r).login = login }

// Login returns the value given to SetLogin, or nil.
func Login(r *http.Request) any { return requestOf(r).login }

// Recheck registers a check that is repeated wherever a client may have stalled: at the end of r's body, and
// before each piece of a stream. If it fails, reading the body returns its error instead of io.EOF, and a
// stream ends.
func Recheck(r *http.Request, check func() error) {
	v := requestOf(r)
	v.recheck = check
	if v.body != nil {
		v.body.recheck = check
	}
}

// requestID returns the client's request ID if it is safe to log, or else the span's ID.
func requestID(r *http.Request, at trace.Place) string {
	id := r.Header.Get("X-Request-Id")
	if id != "" && len(id) <= 64 && strings.Trim(id, "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_.") == "" {
		return id
	}
	return at.Span()
}

// logAccess logs a request. It omits the query, which may hold secrets.
func (s *Router) logAccess(r *http.Request, v *request, status, size int) {
	v.status = status
	if !s.log.Enabled(r.Context(), slog.LevelDebug) {
		return
	}
	s.log.Debug("request", "id", v.id, "trace", v.trace.Trace(), "method", r.Method, "path", r.URL.Path, "status", status, "bytes", size,
		"took", time.Since(v.start), "user", v.user, "remote", r.RemoteAddr)
}

func (s *Router) logInternal(r *http.Request, err error) {
	v := requestOf(r)
	attrs := []any{"id", v.id, "trace", v.trace.Trace(), "method", r.Method, "path", r.URL.Path, "error", err}
	if p, ok := errors.AsType[*panicError](err); ok {
		attrs = append(attrs, "stack", string(p.stack))
	}
	s.log.Error("could not answer a request", attrs...)
}

// RemoteHost returns the client's address without the port.
func RemoteHost(r *http.Request) string {
	host, _, err := net.SplitHostPort(r.RemoteAddr)
	if err != nil {
		return r.RemoteAddr
	}
	return host
}
