package agent

import (
	"testing"
	"time"

	"github.com/theseusd/theseus/host"
)

func TestHistory_Recovering(t *testing.T) {
	var h history
	for i, c := range []struct {
		probe host.Probe
		want  bool
	}{
		{host.Probe{Process: "a", Healthy: true}, false},
		{host.Probe{Process: "a", Restarting: true}, true},
		{host.Probe{Process: "b", Healthy: true, Restarts: 1}, true},
		{host.Probe{Process: "b", Restarting: true, Restarts: 1}, false},
		{host.Probe{Process: "c", Healthy: true, Restarts: 2}, false},
	} {
		now := time.Unix(int64(i), 0)
		h.note(now, c.probe)
		if h.recovering(now, c.probe) != c.want {
			t.Errorf("probe %d: want %v", i, c.want)
		}
	}
}

func TestHistory_StartAfterLongStop(t *testing.T) {
	var h history
	began, loads := time.Now(), host.Probe{Process: "b"}
	h.note(began, host.Probe{Process: "a", Healthy: true})
	h.note(began, host.Probe{Down: true, StoppedByHand: true})
	for _, minute := range []time.Duration{60, 64, 66} {
		now := began.Add(minute * time.Minute)
		h.note(now, loads)
		if got := h.starting(now, loads, 5*time.Minute); got != (minute < 65) {
			t.Errorf("minute %d: starting is %v", minute, got)
		}
	}
}

func TestSyncing(t *testing.T) {
	for name, c := range map[string]struct {
		probe host.Probe
		want  bool
	}{
		"says so":       {host.Probe{Process: "a", Syncing: true}, true},
		"long start":    {host.Probe{Process: "a", Starting: true}, true},
		"hangs":         {host.Probe{Process: "a"}, false},
		"after a death": {host.Probe{Process: "a", Starting: true, Restarts: 1}, false},
		"unit is down":  {host.Probe{Syncing: true, Down: true}, false},
	} {
		if syncing(c.probe) != c.want {
			t.Errorf("%s: want %v", name, c.want)
		}
	}
}
