package rest

import (
	"fmt"
	"net/http"

	"github.com/go-chi/cors"
)

// AllowOrigins lets pages of other origins ask this member from a browser, with a token that they
// have. Those that are named may do all that the token is good for, and "*" lets all others read.
// Credentials are never allowed: a browser adds no login that the page does not have. Call it
// before there are any requests.
func (s *Router) AllowOrigins(origins []string) error {
	if len(origins) == 0 {
		return nil // all, to cors
	}
	for _, origin := range origins {
		if origin == "*" {
			continue
		}
		if err := s.origins.AddTrustedOrigin(origin); err != nil {
			return fmt.Errorf("allow the origin %q: %w", origin, err)
		}
	}
	s.front = cors.Handler(cors.Options{
		AllowedOrigins: origins,
		AllowedMethods: []string{http.MethodGet, http.MethodHead, http.MethodPost, http.MethodPut, http.MethodPatch, http.MethodDelete},
		AllowedHeaders: []string{"Authorization", "Content-Type", "Content-Range", "If-None-Match", "Last-Event-ID", "Prefer", "Traceparent", "X-Request-Id", "X-Theseus-Upgrade"},
		ExposedHeaders: []string{"ETag", "Range", "Retry-After", "X-DRP-LIST-FILTER-COUNT", "X-DRP-LIST-TOTAL-COUNT", "X-Request-Id", "X-Theseus-Index"},
		MaxAge:         600,
	})(s.front)
	return nil
}
