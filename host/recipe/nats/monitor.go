package nats

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"

	"github.com/theseusd/theseus/host/recipe/driver"
)

// server is this host's server.
type server struct {
	in *driver.Instance
	settings
	varz
}

// varz is the answer to /varz.
type varz struct {
	Name          string `json:"server_name"`
	Version, Host string
	Port, Routes  int
	TLSRequired   bool `json:"tls_required"`
	Cluster       struct{ Name string }
	JetStream     struct{ Meta *cluster }
}

func connect(ctx context.Context, in *driver.Instance) (s server, err error) {
	s.in = in
	if s.settings, err = readSettings(in); err != nil {
		return s, err
	}
	if s.monitor == "" {
		s.varz, err = s.readGreeting(ctx)
		return s, err
	}
	s.varz, err = get[varz](ctx, s, s.monitor+"/varz")
	return s, in.Using(err, "MONITOR_URL")
}

// healthz returns the error that the endpoint of this name reports.
func (s server) healthz(ctx context.Context, query string) error {
	if s.monitor == "" { // connect has found no JetStream
		return nil
	}
	health, err := get[struct{ Error string }](ctx, s, s.monitor+"/healthz"+query)
	if health.Error != "" {
		return fmt.Errorf("NATS is not ready: %s", health.Error)
	}
	return err
}

// get decodes the answer of a monitoring endpoint, also that of a failure.
func get[T any](ctx context.Context, s server, address string) (answer T, err error) {
	ctx, cancel := s.in.Request(ctx)
	defer cancel()
	r, err := http.NewRequestWithContext(ctx, http.MethodGet, address, nil)
	if err != nil {
		return answer, err
	}
	transport := &http.Transport{DisableKeepAlives: true}
	if r.URL.Scheme == "https" {
		if transport.TLSClientConfig, err = s.tls.Config(r.URL.Hostname()); err != nil {
			return answer, err
		}
	}
	response, err := transport.RoundTrip(r)
	if err == nil {
		defer response.Body.Close()
		if err = json.NewDecoder(response.Body).Decode(&answer); response.StatusCode != http.StatusOK {
			err = fmt.Errorf("it answers %s", response.Status)
		}
	}
	if err != nil {
		return answer, &url.Error{Op: "ask NATS at", URL: address, Err: err}
	}
	return answer, nil
}
