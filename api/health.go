package api

import (
	"cmp"
	"net/http"
	"strings"

	"github.com/theseusd/theseus/api/metrics"
	"github.com/theseusd/theseus/api/rest"
	"github.com/theseusd/theseus/model"
)

// health is the response of the health routes.
type health struct {
	Status string   `json:"status"`
	Checks []string `json:"checks,omitempty"`
}

// healthz shows only that the process responds.
func healthz(http.Header, *http.Request) (int, any, error) {
	return http.StatusOK, health{Status: "ok"}, nil
}

// scrape serves the Prometheus metrics.
func (a *API) scrape(http.Header, *http.Request) (int, any, error) {
	text, err := a.metrics.Text()
	return http.StatusOK, rest.Page{Kind: metrics.Kind, Data: text}, err
}

// readinessCheck is one readiness condition. reason is empty if it holds.
type readinessCheck struct{ name, reason string }

func (c readinessCheck) String() string {
	if c.reason == "" {
		return c.name + ": ok"
	}
	return c.name + ": " + c.reason
}

// readyz reports whether this member should receive requests. With ?verbose it also lists the
// conditions that hold.
func (a *API) readyz(_ http.Header, r *http.Request) (int, any, error) {
	verbose, err := rest.QuerySwitch(r, "verbose")
	if err != nil {
		return 0, nil, err
	}
	var all, bad []string
	for _, c := range a.readiness() {
		all = append(all, c.String())
		if c.reason != "" {
			bad = append(bad, c.reason)
		}
	}
	switch {
	case len(bad) == 0 && verbose:
		return http.StatusOK, health{Status: "ready", Checks: all}, nil
	case len(bad) == 0:
		return http.StatusOK, health{Status: "ready"}, nil
	case verbose:
		bad = all
	}
	return 0, nil, &model.Problem{Kind: model.Unavailable, Messages: bad}
}

// readinessChecks returns whether each readiness condition holds, by name.
func (a *API) readinessChecks() map[string]bool {
	all := map[string]bool{}
	for _, c := range a.readiness() {
		all[c.name] = c.reason == ""
	}
	return all
}

func (a *API) readiness() []readinessCheck {
	serving := readinessCheck{name: "serving"}
	if a.draining.Load() {
		serving.reason = "this member is about to restart: open a new connection"
	}
	select {
	case <-a.started:
	default:
		return []readinessCheck{serving, {name: "started", reason: strings.Join(a.starting().Messages, "; ")}}
	}
	sound, log, led := readinessCheck{name: "store"}, readinessCheck{name: "log"}, readinessCheck{name: "leader"}
	if err := a.Store.Fault(); err != nil {
		sound.reason = err.Error()
	}
	if why := a.Cluster.Unable()[a.Self.ID]; why != "" {
		log.reason = "this member " + why
	}
	switch _, ok := a.Cluster.Leader(); {
	case a.Cluster.Removed():
		led.reason = model.MemberRemoved
	case !ok:
		led.reason = cmp.Or(a.Cluster.NoLeader(), "there is no leader")
	}
	return []readinessCheck{serving, {name: "started"}, sound, log, led}
}
