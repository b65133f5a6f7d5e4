package rest

import (
	"log/slog"
	"net/http"
	"net/http/httptest"
	"testing"
)

// The requests are those of a browser on a page of another origin.
func TestCORS_AllowedOrigins(t *testing.T) {
	const mine, other = "https://tools.example", "https://elsewhere.example"
	for name, row := range map[string]struct {
		allowed      []string
		method, from string
		readable     string // Access-Control-Allow-Origin
		status       int
	}{
		"no origins allowed, GET":          {nil, "GET", mine, "", 200},
		"no origins allowed, POST":         {nil, "POST", mine, "", 403},
		"no origins allowed, preflight":    {nil, "OPTIONS", mine, "", 405},
		"listed origin, GET":               {[]string{mine}, "GET", mine, mine, 200},
		"listed origin, POST":              {[]string{mine}, "POST", mine, mine, 200},
		"listed origin, preflight":         {[]string{mine}, "OPTIONS", mine, mine, 200},
		"unlisted origin, GET":             {[]string{mine}, "GET", other, "", 200},
		"unlisted origin, POST":            {[]string{mine}, "POST", other, "", 403},
		"unlisted origin, preflight":       {[]string{mine}, "OPTIONS", other, "", 200},
		"wildcard, GET":                    {[]string{"*"}, "GET", other, "*", 200},
		"wildcard, POST":                   {[]string{"*"}, "POST", other, "*", 403},
		"wildcard and listed origin, POST": {[]string{"*", mine}, "POST", mine, "*", 200},
	} {
		s := New(slog.New(slog.DiscardHandler), func(err error) error { return err })
		if err := s.AllowOrigins(row.allowed); err != nil {
			t.Fatal(err)
		}
		answer := s.Endpoint(func(http.Header, *http.Request) (int, any, error) { return 200, Empty{}, nil })
		s.Get("/it", answer)
		s.Post("/it", answer)
		r, w := httptest.NewRequest(row.method, "/it", http.NoBody), httptest.NewRecorder()
		r.Header.Set("Origin", row.from)
		r.Header.Set("Sec-Fetch-Site", "cross-site")
		if row.method == http.MethodOptions {
			r.Header.Set("Access-Control-Request-Method", "POST")
			r.Header.Set("Access-Control-Request-Headers", "authorization,content-type")
		}
		s.ServeHTTP(w, r)
		h := w.Header()
		if w.Code != row.status || h.Get("Access-Control-Allow-Origin") != row.readable || h.Get("Access-Control-Allow-Credentials") != "" {
			t.Errorf("%s: %d %v", name, w.Code, h)
		}
		if queryValues := row.method == http.MethodOptions && row.readable != ""; queryValues != (h.Get("Access-Control-Allow-Headers") != "") {
			t.Errorf("%s: %v", name, h)
		}
	}
}
