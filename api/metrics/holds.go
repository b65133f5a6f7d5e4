package metrics

import (
	"time"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
)

// holds adds the blackouts and the sources of alerts, from the replicated records.
func (s scrape) holds(v *fsm.View) error {
	r, err := v.Holds()
	for _, b := range r.Blackouts {
		s.flag("blackout_active", "Whether a blackout is in force.", b.State(time.Now()) == model.BlackoutActive, "blackout", b.Name)
	}
	for _, source := range r.Sources {
		s.flag("alerts_up", "Whether a source of alerts has answered its last query.", source.Seen.Error == "", "source", source.Name)
		if source.Seen.Error == "" {
			s.gauge("alerts_firing", "Series that a source of alerts returns, up to 32.", float64(len(source.Seen.Firing())), "source", source.Name)
		}
	}
	return err
}
