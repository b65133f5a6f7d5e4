package nats

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/theseusd/theseus/internal/service/recipes"
	"github.com/theseusd/theseus/internal/service/recipes/driver"
)

// The leader b answers and calls the replica c current, but c does not answer.
func TestAskPeers_SilentReplica(t *testing.T) {
	answers := map[string]string{
		"/routez": `{"routes": [{"ip": "127.0.0.1"}]}`,
		"/varz":   `{"server_name": "b"}`,
		"/jsz":    `{"meta_cluster": {"leader": "b", "replicas": [{"name": "self", "current": true}, {"name": "c", "current": true}]}}`,
	}
	monitor := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { io.WriteString(w, answers[r.URL.Path]) }))
	defer monitor.Close()
	s := server{driver.NewInstance(recipes.Launch{}, func(string) string { return "" }, nil), settings{monitor: monitor.URL}, varz{Name: "self"}}
	own := func(leader string) []group {
		return []group{{name: "the meta group", cluster: cluster{Leader: leader, Replicas: []replica{{"b", true, false}, {"c", true, false}}}}}
	}
	for leader, want := range map[string]string{"b": "offline or behind: c", "self": "offline or behind: c", "c": "no answer from c"} {
		led, err := s.askPeers(t.Context(), own(leader))
		if err == nil {
			err = led[0].spares("self", "nats.env")
		}
		if !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("led by %s: got %v, want %q", leader, err, want)
		}
	}
}
