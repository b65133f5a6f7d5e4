package model

import "slices"

// ConfirmedUpdates holds the updates of the plan that a person has confirmed. Its patch installs no others.
type ConfirmedUpdates struct {
	Versions []string `json:"versions,omitempty"` // sorted, each as NAME=VERSION
}

// ConfirmedUpdatesOf returns the updates that any host of a plan would install.
func ConfirmedUpdatesOf(plan HostPlan) *ConfirmedUpdates {
	var all []string
	for _, h := range plan.Hosts {
		for _, one := range h.Packages {
			all = append(all, one.Name+"="+one.To)
		}
	}
	slices.Sort(all)
	return &ConfirmedUpdates{slices.Compact(all)}
}

// Beyond returns those of some changes that were not confirmed.
func (c ConfirmedUpdates) Beyond(changes []PackageChange) (others []PackageChange) {
	for _, one := range changes {
		if _, found := slices.BinarySearch(c.Versions, one.Name+"="+one.To); !found {
			others = append(others, one)
		}
	}
	return others
}
