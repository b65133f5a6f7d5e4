package rest

import (
	"errors"
	"fmt"
	"net/http"
	"runtime/debug"
	"strings"

	"github.com/theseusd/theseus/model"
)

// statusOf maps a problem's kind to an HTTP status.
func statusOf(k model.Kind) int {
	switch k {
	case model.Malformed:
		return http.StatusBadRequest
	case model.Unauthorized:
		return http.StatusUnauthorized
	case model.Forbidden:
		return http.StatusForbidden
	case model.NotFound:
		return http.StatusNotFound
	case model.Conflict:
		return http.StatusConflict
	case model.TooLarge:
		return http.StatusRequestEntityTooLarge
	case model.Refused:
		return http.StatusUnprocessableEntity
	case model.Unavailable:
		return http.StatusServiceUnavailable
	}
	return http.StatusInternalServerError
}

// Refusal is an error with a status or headers that no model.Kind provides.
type Refusal struct {
	Status  int
	Header  map[string]string
	Message string
}

func (e *Refusal) Error() string { return e.Message }

// panicError is a panic in a handler.
type panicError struct {
	what  any
	stack []byte
}

func panicked(what any) error { return &panicError{what: what, stack: debug.Stack()} }

func (p *panicError) Error() string { return fmt.Sprintf("panic: %v", p.what) }

// explain returns the status and body for an error, and sets its headers. Internal errors go to the
// log instead of the client.
func (s *Router) explain(h http.Header, r *http.Request, err error) (int, any) {
	var problem *model.Problem
	var refused *Refusal
	e := &model.Error{}
	e.Model, e.Key = subject(r.URL.Path)
	switch translated := s.translate(err); {
	case errors.As(translated, &problem):
		e.Code, e.Messages = statusOf(problem.Kind), problem.Messages
		e.Awaits = problem.Awaits
		if problem.Model != "" {
			e.Model, e.Key = problem.Model, problem.Key
		}
	case errors.As(translated, &refused):
		e.Code, e.Messages = refused.Status, []string{refused.Message}
		for name, value := range refused.Header {
			h.Set(name, value)
		}
	default:
		s.logInternal(r, err)
		e.Code, e.Messages = http.StatusInternalServerError, []string{"internal error: see this member's log for request " + requestOf(r).id}
	}
	switch {
	case e.Code == http.StatusUnauthorized:
		h.Set("WWW-Authenticate", `Basic realm="theseus", charset="UTF-8"`)
	case e.Code == http.StatusServiceUnavailable && h.Get("Retry-After") == "":
		h.Set("Retry-After", "1")
	}
	h.Del("ETag")
	e.Type = typeOf(e.Code, r.Method, e.Model)
	return e.Code, e
}

// typeOf returns Digital Rebar's error type, which is usually the HTTP method.
func typeOf(code int, method, model string) string {
	switch {
	case code == http.StatusUnauthorized || code == http.StatusTooManyRequests:
		return "AUTH"
	case code == http.StatusUnprocessableEntity:
		return "ValidationError"
	case code == http.StatusConflict && method == http.MethodPost && model == "profiles":
		return "CREATE"
	}
	return method
}

// subject derives the collection and key from a path, for errors that lack them.
func subject(path string) (collection, key string) {
	path = strings.TrimPrefix(strings.Trim(path, "/"), "api/v3/")
	collection, key, _ = strings.Cut(path, "/")
	return collection, key
}
