package monitor

import (
	"testing"
	"time"

	"github.com/theseusd/theseus/internal/host"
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
