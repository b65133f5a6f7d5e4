package rest

import (
	"log/slog"
	"maps"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/go-chi/chi/v5"

	"github.com/theseusd/theseus/internal/trace"
	"github.com/theseusd/theseus/model"
)

// Root is the prefix of Digital Rebar's routes.
const Root = "/api/v3"

// Router dispatches requests to endpoints and writes their responses.
type Router struct {
	log       *slog.Logger
	translate func(error) error
	routes    *chi.Mux
	drain     *drain
	meter     Meter // optional
	recorder  *trace.Recorder
	idle      time.Duration // idle timeout of a body
	whole     time.Duration // overall timeout of a body without a login
	leaving   time.Duration // timeout of an authenticated body once the drain begins
	origins   *http.CrossOriginProtection
	secure    http.Header // headers of every response; shared, so never append to them
	gzip      compressors
	front     http.Handler // the outermost handler
}

// New returns a router without routes. translate converts a handler's error to a problem or
// Refusal. Errors that it leaves unchanged are logged and hidden from the client.
func New(log *slog.Logger, translate func(error) error) *Router {
	s := &Router{log: log, translate: translate, routes: chi.NewRouter(), drain: &drain{ends: map[*request]func(){}},
		idle: uploadIdle, whole: anonymousTimeout, leaving: drainTimeout, origins: http.NewCrossOriginProtection(), secure: secure()}
	s.front = http.HandlerFunc(s.accept)
	s.routes.NotFound(s.answer(unknownRoute))
	s.routes.MethodNotAllowed(s.answer(s.otherMethod))
	return s
}

// SetDraining marks a server that is about to restart. While it is set, every response closes its
// connection, and streams and resumable bodies are ended.
func (s *Router) SetDraining(draining bool) { s.drain.set(draining) }

// Handle registers a route. The path may contain {name} variables, and * for the remainder.
func (s *Router) Handle(method, path string, e Endpoint) { s.routes.Method(method, path, e) }

// Get registers a route for GET and HEAD.
func (s *Router) Get(path string, e Endpoint) {
	s.Handle(http.MethodGet, path, e)
	s.Handle(http.MethodHead, path, e)
}

// Post registers a route for POST. Put, Patch and Delete do the same for their methods.
func (s *Router) Post(path string, e Endpoint) { s.Handle(http.MethodPost, path, e) }

func (s *Router) Put(path string, e Endpoint) { s.Handle(http.MethodPut, path, e) }

func (s *Router) Patch(path string, e Endpoint) { s.Handle(http.MethodPatch, path, e) }

func (s *Router) Delete(path string, e Endpoint) { s.Handle(http.MethodDelete, path, e) }

// Pattern returns the registered path that r matched.
func Pattern(r *http.Request) string { return chi.RouteContext(r.Context()).RoutePattern() }

// Route is a registered route.
type Route struct {
	Method   string
	Path     string
	Endpoint Endpoint
}

// Routes returns all registered routes.
func (s *Router) Routes() (all []Route) {
	// The callback never returns an error, so Walk does not either.
	_ = chi.Walk(s.routes, func(method, path string, h http.Handler, _ ...func(http.Handler) http.Handler) error {
		all = append(all, Route{Method: method, Path: path, Endpoint: h.(Endpoint)})
		return nil
	})
	return all
}

// Endpoint wraps h in middleware, which runs before the query and body are checked.
func (s *Router) Endpoint(h Handler, middleware ...func(Handler) Handler) Endpoint {
	h = checkInputs(h)
	for _, before := range slices.Backward(middleware) {
		h = before(h)
	}
	return Endpoint{serve: s.answer(s.sameSite(h))}
}

func (s *Router) ServeHTTP(w http.ResponseWriter, r *http.Request) { s.front.ServeHTTP(w, r) }

// accept sets up a request's state and routes it.
func (s *Router) accept(w http.ResponseWriter, r *http.Request) {
	v := &request{trace: s.begin(r), start: time.Now(), drain: s.drain}
	v.id = requestID(r, v.trace)
	defer s.drain.forget(v)
	v.route.Routes = s.routes
	r = r.WithContext(scope{r.Context(), v})
	defer s.count(r, v)()
	defer record(r.Method, v)
	if r.Body != nil && r.Body != http.NoBody {
		v.body = &body{ReadCloser: r.Body, control: http.NewResponseController(w), idle: s.idle, began: v.start, within: s.whole, leaving: s.leaving}
		r.Body = v.body
	}
	// Route by the decoded path. If a client's endpoint ends in a slash, the path starts with two slashes.
	r.URL.RawPath = ""
	if strings.HasPrefix(r.URL.Path, "//") {
		r.URL.Path = "/" + strings.TrimLeft(r.URL.Path, "/")
	}
	maps.Copy(w.Header(), s.secure)
	w.Header().Set("X-Request-Id", v.id)
	if err := s.origins.Check(r); err != nil {
		s.answer(crossOrigin)(w, r)
		return
	}
	s.routes.ServeHTTP(w, r)
}

// secure returns the headers that keep browsers from framing, caching or executing a response.
func secure() http.Header {
	h := http.Header{}
	h.Set("Cache-Control", "no-store")
	h.Set("Content-Security-Policy", "default-src 'none'; frame-ancestors 'none'")
	h.Set("Referrer-Policy", "no-referrer")
	h.Set("X-Content-Type-Options", "nosniff")
	return h
}

// crossOrigin refuses a cross-site request.
func crossOrigin(http.Header, *http.Request) (int, any, error) {
	return 0, nil, model.Problemf(model.Forbidden, "a page from another site sent this request (cross-site requests are refused)")
}

func unknownRoute(http.Header, *http.Request) (int, any, error) {
	return 0, nil, model.Problemf(model.NotFound, "Not Found")
}

// otherMethod handles a known path with an unsupported method.
func (s *Router) otherMethod(_ http.Header, r *http.Request) (int, any, error) {
	allowed := strings.Join(s.methods(r.URL.Path), ", ")
	return 0, nil, &Refusal{Status: http.StatusMethodNotAllowed, Message: r.Method + " is not allowed here; allowed: " + allowed,
		Header: map[string]string{"Allow": allowed}}
}

// methods returns the methods that a path supports.
func (s *Router) methods(path string) []string {
	var has []string
	for _, m := range []string{http.MethodGet, http.MethodHead, http.MethodPost, http.MethodPut, http.MethodPatch, http.MethodDelete} {
		if s.routes.Match(chi.NewRouteContext(), m, path) {
			has = append(has, m)
		}
	}
	return has
}
