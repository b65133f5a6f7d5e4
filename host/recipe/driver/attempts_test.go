package driver

import (
	"context"
	"fmt"
	"net/http"
	"testing"
	"testing/synctest"
	"time"

	"github.com/theseusd/theseus/model/manifest"
)

// limitedServer admits one request in each interval, as nginx's limit_req does without a burst.
type limitedServer struct {
	interval time.Duration
	answer   http.Response // to the others
	last     time.Time
	requests int
	denied   int
}

func (s *limitedServer) serve(context.Context) error {
	s.requests++
	if time.Since(s.last) < s.interval {
		s.denied++
		return Unreached(StatusError(&s.answer))
	}
	s.last = time.Now()
	return nil
}

// check runs the two checks of each of some pages.
func (s *limitedServer) check(t *testing.T, pages int) manifest.CheckList {
	var attempts []Attempt
	for i := range pages {
		attempts = append(attempts, (&webRequest{send: s.serve}).pageAttempts(fmt.Sprint("page", i))...)
	}
	return instance(nil, nil).RunAttempts(t.Context(), attempts, manifest.CheckSelection{})
}

var bare503 = http.Response{StatusCode: http.StatusServiceUnavailable}

func TestAttempts_StayBelowUsualLimit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := limitedServer{interval: time.Second / 10, answer: bare503}
		if failed := s.check(t, 36).With(manifest.CheckFailures...); len(failed) > 0 || s.denied > 0 || s.requests != 36 {
			t.Errorf("%d of %d requests were denied: %v", s.denied, s.requests, failed)
		}
	})
}

func TestAttempts_RepeatAloneUnderTightLimit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := limitedServer{interval: time.Second, answer: bare503}
		if failed := s.check(t, 6).With(manifest.CheckFailures...); len(failed) > 0 || s.denied == 0 {
			t.Errorf("%d requests were denied: %v", s.denied, failed)
		}
	})
}

func TestAttempts_LastingDenial(t *testing.T) {
	retry := http.Header{"Retry-After": {"5"}}
	for name, c := range map[string]struct {
		answer http.Response
		full   bool
	}{
		"bare 503":       {bare503, false},
		"503 with retry": {http.Response{StatusCode: http.StatusServiceUnavailable, Header: retry}, true},
		"429":            {http.Response{StatusCode: http.StatusTooManyRequests}, true},
	} {
		synctest.Test(t, func(t *testing.T) {
			const pages = 20
			s := limitedServer{interval: time.Hour, answer: c.answer, last: time.Now()}
			for _, one := range s.check(t, pages) {
				if one.Result != manifest.CheckUnreached || one.Full != c.full {
					t.Errorf("%s: got %+v", name, one)
				}
			}
			if s.requests != pages+maxVainRepeats {
				t.Errorf("%s: the server got %d requests", name, s.requests)
			}
		})
	}
}
