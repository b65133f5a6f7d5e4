package rest

import (
	"context"
	"net/http"
	"strconv"
	"strings"
	"testing"

	"github.com/theseusd/theseus/model"
)

func TestDrain_EndsIdleStream(t *testing.T) {
	waits := make(chan bool)
	s := newSite(t, 0, func(http.Header, *http.Request) (int, any, error) {
		pieces := []string{"one ", "two"}
		return http.StatusOK, Stream{Kind: TextKind, Next: func(ctx context.Context) ([]byte, bool, error) {
			if len(pieces) > 0 {
				piece := pieces[0]
				pieces = pieces[1:]
				return []byte(piece), true, nil
			}
			close(waits)
			<-ctx.Done()
			return nil, false, ctx.Err()
		}}, nil
	})
	c := s.begun(t, 0, "")
	<-waits
	s.LameDuck()
	r, body, err := c.Receive("POST")
	if err != nil || r.StatusCode != http.StatusOK || !r.Close || !strings.HasPrefix(r.Header.Get("Content-Type"), "text/plain") || string(body) != "one two" {
		t.Errorf("%v %q %v", r, body, err)
	}
}

func TestStream_EndsWhenLoginEnds(t *testing.T) {
	pieces := 0
	s := newSite(t, 0, func(_ http.Header, r *http.Request) (int, any, error) {
		Recheck(r, func() error {
			if pieces > 1 {
				return model.Problemf(model.Unauthorized, "log in")
			}
			return nil
		})
		return http.StatusOK, Stream{Kind: TextKind, Next: func(context.Context) ([]byte, bool, error) {
			pieces++
			return []byte(strconv.Itoa(pieces)), true, nil
		}}, nil
	})
	c := s.begun(t, 0, "")
	if _, body, err := c.Receive("POST"); err != nil || string(body) != "1" {
		t.Errorf("%q %v", body, err)
	}
}
