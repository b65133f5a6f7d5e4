package client

import (
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"sync"
	"testing"
	"time"

	"github.com/theseusd/theseus/model/target"
)

// Another run starts after the first poll, and the followed one moves to the history.
func TestFollower_KeepsToItsRun(t *testing.T) {
	for end, want := range map[string]error{`"status":"finished","completed":true`: nil, `"status":"failed","outcome":"stopped"`: ErrCleared} {
		var first sync.Once
		member := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			params := `"id":"other","archive":"b","status":"failed"`
			if r.Header.Get(target.Header) == "own" {
				params = `"id":"own","archive":"a","past":true,` + end
			}
			first.Do(func() { params = `"id":"own","archive":"a","status":"working"` })
			fmt.Fprintf(w, `{"Params":{%s}}`, params)
		}))
		t.Cleanup(member.Close)
		c, err := New(Config{Endpoint: member.URL, Insecure: true})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(c.Close)
		last, err := Follower{Client: c, Every: time.Millisecond, Silence: 5 * time.Minute}.Run(t.Context())
		if !errors.Is(err, want) || !last.Past {
			t.Errorf("%s: got %s, %v", end, last.Raw, err)
		}
	}
}
