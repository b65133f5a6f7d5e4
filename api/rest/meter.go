package rest

import (
	"net/http"
	"strings"
	"time"

	"github.com/theseusd/theseus/internal/trace"
)

// Meter counts requests. Its methods are called concurrently.
type Meter interface {
	Began()
	// Ended is called with the request's method and registered route, or with "other" for both. For a stream,
	// took is the time until the stream began.
	Ended(method, route string, status int, took time.Duration)
}

// other replaces unknown methods and paths, to bound the number of labels.
const other = "other"

// Count makes m count requests from the network. Call it before serving.
func (s *Router) Count(m Meter) { s.meter = m }

// count notes the start of a request, and returns the function to call at its end.
func (s *Router) count(r *http.Request, v *request) (answered func()) {
	if s.meter == nil || Inside(r) {
		return func() {}
	}
	s.meter.Began()
	return func() {
		method, route := r.Method, v.route.RoutePattern()
		if route == "" {
			method, route = other, other
		}
		took := time.Since(v.start)
		if !v.begun.IsZero() {
			took = v.begun.Sub(v.start)
		}
		s.meter.Ended(method, route, v.status, took)
	}
}

// Trace records API requests in r. Call it before serving.
func (s *Router) Trace(r *trace.Recorder) { s.recorder = r }

// begin returns a request's trace context. Pages, health checks and in-process requests are not recorded.
func (s *Router) begin(r *http.Request) trace.Place {
	header := r.Header.Get(trace.Header)
	if Inside(r) || !strings.HasPrefix(strings.TrimLeft(r.URL.Path, "/"), Root[1:]+"/") {
		return trace.Begin(header)
	}
	return s.recorder.Begin(header)
}

// record emits a finished request's span. The span names only the route, since the path and query may hold
// secrets.
func record(method string, v *request) {
	route := v.route.RoutePattern()
	if !v.trace.Recorded() || route == "" {
		return
	}
	end := time.Now()
	if !v.begun.IsZero() {
		end = v.begun
	}
	trace.Span{Place: v.trace, Kind: trace.Server, Name: method + " " + route, Start: v.start, End: end, Failed: v.status >= http.StatusInternalServerError,
		Attributes: []trace.Attribute{{Key: "http.request.method", Value: method}, {Key: "http.route", Value: route},
			{Key: "http.response.status_code", Value: v.status}, {Key: "theseus.request.id", Value: v.id}}}.Record()
}
