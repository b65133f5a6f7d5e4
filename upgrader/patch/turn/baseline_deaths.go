package turn

import (
	"fmt"
	"maps"
	"slices"

	"github.com/theseusd/theseus/host"
	"github.com/theseusd/theseus/host/condition"
	"github.com/theseusd/theseus/internal/os/unit"
)

// tally counts the deaths of units since the end of a turn. systemd's own count begins again with each boot and each restart by hand.
type tally struct {
	Boot     string         `json:"boot,omitempty"`     // of the last look; "" if the host was starting
	Restarts map[string]int `json:"restarts,omitempty"` // systemd's counts at that look
	Deaths   map[string]int `json:"deaths,omitempty"`
}

// add counts the deaths since the last look. Those of a boot do not count, since a unit may die until its network or its peers are up.
func (t *tally) add(now condition.Condition) {
	if now.Unknown != "" {
		return
	}
	last := *t
	*t = tally{Restarts: map[string]int{}, Deaths: map[string]int{}}
	maps.Copy(t.Deaths, last.Deaths)
	if now.Booting {
		return
	}
	t.Boot = now.BootID
	for name, s := range now.Units {
		if s.Restarts == 0 {
			continue
		}
		t.Restarts[name] = s.Restarts
		switch seen := last.Restarts[name]; {
		case last.Boot != now.BootID:
		case s.Restarts < seen:
			t.Deaths[name] += s.Restarts
		default:
			t.Deaths[name] += s.Restarts - seen
		}
	}
}

// addDeaths adds the services and the other units of the boot that have died twice, however far apart.
func (e *baselineEvidence) addDeaths(deaths map[string]int, services []host.Service) {
	for _, name := range slices.Sorted(maps.Keys(deaths)) {
		was := e.before.Units[name]
		wasSteady := was.Well && was.Duty == unit.Always && was.Restarts <= 1
		i := slices.IndexFunc(services, func(s host.Service) bool {
			return s.Place.Unit == name || slices.Contains(was.Aliases, s.Place.Unit)
		})
		switch {
		case deaths[name] < 2, slices.Contains(e.units, name):
			continue
		case i >= 0:
			e.services = append(e.services, services[i].Name)
		case wasSteady && !e.now.Ignores(name):
			e.units = append(e.units, name)
		default:
			continue
		}
		e.faults = append(e.faults, fmt.Sprintf("%s has died %d times", name, deaths[name]))
	}
}
