package agent

import (
	"context"
	"errors"

	"github.com/theseusd/theseus/host"
	"github.com/theseusd/theseus/upgrader/ledger"
)

// Tidy cleans up after a service's turn. Its error becomes an issue of the instance.
type Tidy func(context.Context, host.Service) error

// Reserve waits until no Tidy runs for a service, and lets none begin before release is called.
func (mon *Monitor) Reserve(service string) (release func()) {
	in := mon.instance(service)
	in.busy.Lock()
	return in.busy.Unlock
}

// WasHealthy reports whether an instance has passed its last probe, however old that is.
func (mon *Monitor) WasHealthy(service string) bool {
	mon.mu.Lock()
	defer mon.mu.Unlock()
	in := mon.instances[service]
	return in != nil && in.state.Healthy
}

func (mon *Monitor) tidy(ctx context.Context, in *instance, s host.Service, tidy Tidy) {
	if !in.busy.TryLock() {
		return
	}
	defer in.busy.Unlock()
	err := tidy(ctx, s)
	issue := ""
	if err != nil && ctx.Err() == nil {
		issue = ledger.Brief(err)
	}
	mon.mu.Lock()
	defer mon.mu.Unlock()
	// Update the issue only when its kind changes. A command's output may differ each time, and would cause a
	// write to the record each time.
	if drained := errors.Is(err, ErrStaysDrained); (issue == "") != (in.untidy == "") || drained != in.staysDrained {
		in.staysDrained = drained
		if in.untidy = issue; issue != "" {
			mon.Log.Warn("could not clean up after a service's turn", "service", s.Name, "error", err)
		}
		mon.Loop.Wake()
	}
}

// ErrStaysDrained is the error of a Tidy that waits for the health of its instance.
var ErrStaysDrained = errors.New("stays drained until it is healthy")
