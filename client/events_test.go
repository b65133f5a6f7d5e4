package client

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/theseusd/theseus/model"
)

// The kernel accepts data for a stopped process, but no response comes.
func TestWatcher_HangingMember(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, lost := piped(t, func(conn net.Conn) { io.Copy(io.Discard, conn) }), 0
		err := Watcher{Client: c, Silence: 2 * time.Minute, Lost: func(error) { lost++ }}.Run(t.Context())
		var gone *Unreachable
		if !errors.As(err, &gone) || errors.Is(err, context.Canceled) || lost == 0 {
			t.Errorf("%v, lost %d times", err, lost)
		}
	})
}

// The See callback may send a request of its own, which can fail transiently.
func TestWatcher_RedeliversEvent(t *testing.T) {
	c := serve(t, func(w http.ResponseWriter, r *http.Request) {
		for _, id := range []string{"4", "5"} {
			if r.URL.Query().Get("after") < id {
				fmt.Fprintf(w, "id: %s\ndata: {\"ID\":%q}\n\n", id, id)
			}
		}
	})
	var seen []string
	err := Watcher{Client: c, After: "3", Silence: time.Minute, See: func(e Event) (enough bool, err error) {
		seen = append(seen, e.ID)
		if len(seen) == 1 {
			return false, &model.Error{Code: http.StatusServiceUnavailable}
		}
		return e.ID == "5", nil
	}}.Run(t.Context())
	if want := []string{"4", "4", "5"}; err != nil || !slices.Equal(seen, want) {
		t.Errorf("saw %s, want %s: %v", seen, want, err)
	}
}
