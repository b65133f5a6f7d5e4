package nats

import (
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/theseusd/theseus/host/recipe"
	"github.com/theseusd/theseus/host/recipe/driver"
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
	s := server{driver.NewInstance(recipe.Launch{}, func(string) string { return "" }, nil), settings{monitor: monitor.URL}, varz{Name: "self"}}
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

func TestPeerHosts(t *testing.T) {
	answers := map[string]string{"/varz": `{"server_name": "a"}`, "/routez": `{"num_routes": 2, "routes": [
		{"rid": 7, "did_solicit": true, "ip": "192.0.2.2", "port": 6222},
		{"rid": 8, "did_solicit": false, "ip": "2001:db8::3", "port": 41234}]}`}
	monitor := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { io.WriteString(w, answers[r.URL.Path]) }))
	defer monitor.Close()
	env := map[string]string{"MONITOR_URL": monitor.URL}
	in := driver.NewInstance(recipe.Launch{CallLimit: time.Hour}, func(key string) string { return env[key] }, nil)
	if got, want := fmt.Sprint(Driver.Peers(t.Context(), in)), "[192.0.2.2 2001:db8::3] <nil>"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestPeerHosts_NoMonitoringPort(t *testing.T) {
	clients, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer clients.Close()
	go func() {
		if c, err := clients.Accept(); err == nil {
			fmt.Fprintln(c, `INFO {"version": "2.9.10", "cluster": "orders"}`)
			c.Close()
		}
	}()
	_, port, _ := net.SplitHostPort(clients.Addr().String())
	l := recipe.Launch{Next: recipe.Process{Args: []string{"nats-server", "-p", port}}, CallLimit: time.Hour}
	_, err = Driver.Peers(t.Context(), driver.NewInstance(l, func(string) string { return "" }, nil))
	if want := "only at a monitoring port"; !strings.Contains(fmt.Sprint(err), want) {
		t.Errorf("got %v, want %q", err, want)
	}
}
