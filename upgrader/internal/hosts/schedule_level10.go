package hosts

import (
	"slices"
)

// behindAtLevel10 returns no host while one that has the proven versions is unhealthy, since they may be the cause.
func (o opening) behindAtLevel10() []string {
	ill := func(id string) bool { return hasIllService(o.Members[id]) }
	if len(o.progress.Proven) == 0 || slices.ContainsFunc(slices.Concat(o.first, o.progress.Reached), ill) {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(o.others), func(id string) bool { return slices.Contains(o.progress.Reached, id) })
}
