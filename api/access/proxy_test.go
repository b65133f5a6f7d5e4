package access

import (
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/theseusd/theseus/api/rest"
	"github.com/theseusd/theseus/internal/proxy"
)

func TestThrottle_BehindProxy(t *testing.T) {
	const nginx = "203.0.113.7"
	trusted, err := proxy.Parse([]string{nginx})
	if err != nil {
		t.Fatal(err)
	}
	m := newMember(t)
	m.throttle(guesser)
	m.throttle(nginx)
	for _, c := range []struct {
		peer, forwarded string
		want            int
	}{
		{nginx, guesser, http.StatusTooManyRequests},
		{nginx, operator, http.StatusOK},
		{nginx, operator + ", " + guesser, http.StatusTooManyRequests}, // the first address is ignored, since the client wrote it
		{guesser, operator, http.StatusTooManyRequests},                // the peer is no trusted proxy
	} {
		r := httptest.NewRequest(http.MethodGet, rest.Root+"/info", nil)
		r.RemoteAddr = c.peer + ":1234"
		r.Header.Set("Authorization", basic)
		r.Header.Set("X-Forwarded-For", c.forwarded)
		r.RemoteAddr = trusted.Client(r)
		w := httptest.NewRecorder()
		m.router.ServeHTTP(w, r)
		if w.Code != c.want {
			t.Errorf("%q through %s: got %d, want %d", c.forwarded, c.peer, w.Code, c.want)
		}
	}
}
