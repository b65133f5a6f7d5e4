package rest

import (
	"fmt"
	"net/http"

	"github.com/go-chi/cors"
)

// AllowOrigins lets browser pages from other origins call the API with their own token. Listed origins get all
// of the token's rights, and "*" gives all others read access. CORS credentials are never allowed, so a page
// cannot use a login that the browser has saved. Call it before serving.
func (s *Router) AllowOrigins(origins []string) error {
	if len(origins) == 0 {
		return nil // package cors would take an empty list to mean all origins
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
		AllowedHeaders: []string{"Authorization", "Content-Type", "Content-Range", "If-None-Match", "Last-Event-ID",
			"Prefer", "Traceparent", "X-Request-Id", "X-Theseus-Confirm", "X-Theseus-Upgrade", "X-Theseus-Upgrade-Implied"},
		ExposedHeaders: []string{"ETag", "Range", "Retry-After", "X-DRP-LIST-FILTER-COUNT", "X-DRP-LIST-TOTAL-COUNT", "X-Request-Id", "X-Theseus-Index"},
		MaxAge:         600,
	})(s.front)
	return nil
}
