package agent

import (
	"fmt"
	"slices"
	"time"

	"github.com/theseusd/theseus/host"
)

const (
	// CrashMemory is how long an instance counts as unhealthy after it has died. Without it, a crash would go
	// unnoticed if the supervisor restarted the instance between two probes.
	CrashMemory = 30 * time.Second
	// If the supervisor does not count crashes, loopStarts starts within loopWindow count as a crash.
	loopStarts = 3
	loopWindow = 10 * time.Minute
)

// history accumulates an instance's probes since the last switch, to detect crashes and restart loops.
type history struct {
	since time.Time // time of the last switch; earlier probes do not count

	unit string // the systemd unit; a new adoption may change or remove it

	process  string
	restarts int
	proven   bool        // it was healthy since it was last started on purpose
	starts   []time.Time // start times of the processes after the first healthy one

	companionRestarts int // restarts of companion units before the instance became healthy

	crashed time.Time
	crash   string
	relapse bool // that crash was not the first within loopWindow

	well    bool      // the instance was last judged healthy
	unwell  time.Time // when the probes began to fail
	stopped bool      // a person had stopped it at the last probe
}

// note adds a probe. It returns a description of the instance's recent crash, or "".
func (h *history) note(now time.Time, got host.Probe) (crash string) {
	replaced := got.Process != "" && h.process != "" && got.Process != h.process
	if replaced && (h.proven || len(h.starts) > 0) {
		h.starts = append(slices.DeleteFunc(h.starts, func(at time.Time) bool { return now.Sub(at) > loopWindow }), now)
	}
	switch {
	case h.proven && got.Restarts > h.restarts:
		h.relapse = now.Sub(h.crashed) < loopWindow || got.Restarts > h.restarts+1
		h.crashed, h.crash = now, "it has died, and systemd has restarted it"
	case replaced && len(h.starts) >= loopStarts:
		h.relapse = got.Restarts > 0
		h.crashed = now
		h.crash = fmt.Sprintf("it keeps being restarted: %d times within %s", len(h.starts), now.Sub(h.starts[0]).Round(time.Second))
	case replaced:
		h.proven = false
	}
	if got.Process != "" {
		h.process, h.restarts = got.Process, got.Restarts
	}
	if !h.proven || got.Companions.Restarts < h.companionRestarts {
		h.companionRestarts = got.Companions.Restarts
	}
	h.proven = h.proven || got.Healthy
	switch {
	case got.Healthy:
		h.unwell = time.Time{}
	case h.unwell.IsZero(), h.stopped && !got.StoppedByHand: // its time to start begins only now
		h.unwell = now
	}
	h.stopped = got.StoppedByHand
	if now.Sub(h.crashed) < CrashMemory {
		return h.crash
	}
	return ""
}

// companion describes a companion (a unit that is stopped with the service) that has failed or keeps dying.
// One death is allowed, because the companion may have started before the service was ready.
func (h *history) companion(got host.Probe) string {
	if deaths := got.Companions.Restarts - h.companionRestarts; deaths > 1 && got.Companions.Failed == "" {
		return fmt.Sprintf("%s keeps dying (%d restarts)", got.Companions.Name, deaths)
	}
	return got.Companions.Failed
}

// starting reports whether an unhealthy instance is still within its time to start.
func (h *history) starting(now time.Time, got host.Probe, limit time.Duration) bool {
	return !got.Healthy && (got.Starting || !h.proven) && now.Sub(h.unwell) < limit
}

// recovering reports whether an instance is unhealthy only because of a single death, or of restarts that were planned or requested.
func (h *history) recovering(now time.Time, got host.Probe) bool {
	if got.Restarting {
		return h.proven && now.Sub(h.crashed) >= loopWindow
	}
	return now.Sub(h.crashed) < CrashMemory && !h.relapse && !got.Down
}

// syncing also covers a unit that stays in its start for a whole copy of its data, as Galera's does. systemd limits that time.
func syncing(got host.Probe) bool {
	firstStart := got.Starting && got.Process != "" && got.Restarts == 0 && !got.Restarting
	return !got.Healthy && !got.Down && (got.Syncing || firstStart)
}
