package metrics

import (
	"maps"
	"slices"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
)

// troubles adds the number of open troubles of each type.
func (s scrape) troubles(v *fsm.View) error {
	record, err := v.Troubles()
	if err != nil {
		return err
	}
	open := map[string]int{}
	for _, one := range record.Open {
		open[one.Type]++
	}
	for _, kind := range slices.Sorted(maps.Keys(model.TroubleTypes())) {
		s.gauge("troubles", "Troubles that were announced and are unresolved.", float64(open[kind]), "type", kind)
	}
	return nil
}
