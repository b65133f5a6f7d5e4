package turn

import (
	"maps"
	"slices"

	"github.com/theseusd/theseus/host/condition"
	"github.com/theseusd/theseus/upgrader/agent/local"
)

// This file tells a unit that somebody has retired after a turn from one that the patch has removed or broken.

// noteSurvivors records the units that run and are still set up after the turn, and forgets those that have died since.
func (one *watch) noteSurvivors(now condition.Condition) {
	one.Survivors = slices.DeleteFunc(one.Survivors, now.Died)
	for name := range one.Before.Units {
		if now.Units[name].Well && now.Keeps(name, one.Before) {
			one.Survivors = local.AppendMissing(one.Survivors, name)
		}
	}
	slices.Sort(one.Survivors)
}

// expected returns the baseline without the units that have outlived the turn, and were retired later.
func (one *watch) expected(now condition.Condition) condition.Condition {
	return withoutRetired(one.Before, now, one.Survivors)
}

func withoutRetired(before, now condition.Condition, survivors []string) condition.Condition {
	rest := before
	rest.Units = maps.Clone(before.Units)
	for _, name := range survivors {
		if now.Dismissed(name, before) {
			delete(rest.Units, name)
		}
	}
	return rest
}
