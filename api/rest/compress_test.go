package rest

import (
	"compress/gzip"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
)

func TestCompress_WhenAccepted(t *testing.T) {
	large := strings.Repeat("a line of a transcript, ", 200)
	pieces := func() Long {
		left := 3
		return Long{First: []byte(large), Next: func() ([]byte, error) {
			if left--; left == 0 {
				return nil, nil
			}
			return []byte(large), nil
		}}
	}
	for name, row := range map[string]struct {
		body   any
		method string
		takes  string
		small  bool
		whole  string
	}{
		"large":                {Page{Kind: TextKind, Data: []byte(large)}, "GET", "gzip", true, large},
		"one of several":       {Page{Kind: TextKind, Data: []byte(large)}, "GET", "br, GZIP;q=0.5", true, large},
		"nobody asks":          {Page{Kind: TextKind, Data: []byte(large)}, "GET", "", false, large},
		"refused":              {Page{Kind: TextKind, Data: []byte(large)}, "GET", "gzip;q=0", false, large},
		"another":              {Page{Kind: TextKind, Data: []byte(large)}, "GET", "br", false, large},
		"fits one packet":      {Page{Kind: TextKind, Data: []byte("short")}, "GET", "gzip", false, "short"},
		"HEAD request":         {Page{Kind: TextKind, Data: []byte(large)}, "HEAD", "gzip", false, ""},
		"in pieces":            {pieces(), "GET", "gzip", true, strings.Repeat(large, 3)},
		"in pieces, not asked": {pieces(), "GET", "", false, strings.Repeat(large, 3)},
	} {
		r := httptest.NewRequest(row.method, "/it", http.NoBody)
		r.Header.Set("Accept-Encoding", row.takes)
		w, _ := answerTo(t, func(http.Header, *http.Request) (int, any, error) { return 200, row.body, nil }, r)
		if size := w.Header().Get("Content-Length"); size != "" && size != fmt.Sprint(w.Body.Len()) && row.method != "HEAD" {
			t.Errorf("%s: Content-Length %s of %d bytes", name, size, w.Body.Len())
		}
		sent, body := w.Body.Len(), io.Reader(w.Body)
		if row.small != (w.Header().Get("Content-Encoding") == "gzip") {
			t.Errorf("%s: %v", name, w.Header())
			continue
		}
		if row.small {
			var err error
			if body, err = gzip.NewReader(body); err != nil {
				t.Fatalf("%s: %v", name, err)
			}
		}
		got, err := io.ReadAll(body)
		if err != nil || string(got) != row.whole || row.small && sent > len(row.whole)/10 {
			t.Errorf("%s: %d bytes sent, %d in all, want %d: %v", name, sent, len(got), len(row.whole), err)
		}
	}
}

// An ETag matches both the compressed and the uncompressed form.
func TestCompress_ETagMatches(t *testing.T) {
	page := TaggedJSON([]byte(`"` + strings.Repeat("x", 2*packet) + `"`))
	tags := map[string]string{}
	for _, takes := range []string{"", "gzip"} {
		r := httptest.NewRequest("GET", "/it", http.NoBody)
		r.Header.Set("Accept-Encoding", takes)
		w, _ := answerTo(t, func(http.Header, *http.Request) (int, any, error) { return 200, page, nil }, r)
		tags[takes] = w.Header().Get("ETag")
	}
	if tags["gzip"] != "W/"+tags[""] {
		t.Errorf("%q", tags)
	}
	for _, tag := range tags {
		r := httptest.NewRequest("GET", "/it", http.NoBody)
		r.Header.Set("If-None-Match", tag)
		r.Header.Set("Accept-Encoding", "gzip")
		if w, _ := answerTo(t, func(http.Header, *http.Request) (int, any, error) { return 200, page, nil }, r); w.Code != 304 || w.Body.Len() != 0 {
			t.Errorf("%s: %d, %d bytes", tag, w.Code, w.Body.Len())
		}
	}
}
