package condition

import (
	"maps"
	"slices"

	"github.com/theseusd/theseus/internal/os/unit"
	"github.com/theseusd/theseus/internal/text/lazyregexp"
)

// This file judges learnt routes. A partition withdraws them too, so their loss counts only together with a cause on this host.

var routingDaemon = lazyregexp.New(`^(frr|bird6?|zebra|(go|open)?bgpd|ospf6?d|isisd|ripd|babeld)[@.]`)

func (c Condition) lostRoutes(before Condition) (all []Loss) {
	for _, route := range c.goneRoutes(before) {
		all = append(all, warning(route, "the route to "+route+" is gone", NoHold))
	}
	if name := c.muteRouter(before); name != "" {
		all = append(all, warning("routes", name+learnsNothing, Holds))
	}
	return all
}

func (c Condition) goneRoutes(before Condition) (gone []string) {
	for _, route := range before.Routes {
		if _, found := slices.BinarySearch(c.Routes, route); !found {
			gone = append(gone, route)
		}
	}
	return gone
}

const learnsNothing = " has learnt no route since its update"

// muteRouter returns an updated routing daemon, if all routes of such daemons are gone.
func (c Condition) muteRouter(before Condition) string {
	if !before.Network.Routed || c.Network.Routed || c.Network.NoRouting || c.lostCarrier(before) {
		return ""
	}
	for _, name := range slices.Sorted(maps.Keys(before.Units)) {
		if routingDaemon.MatchString(name) && !c.listed(name) && c.unit(name).Updated.After(before.Units[name].Updated) {
			return name
		}
	}
	return ""
}

func (c Condition) lostCarrier(before Condition) bool {
	return slices.ContainsFunc(c.Network.NoCarrier, func(device string) bool { return !slices.Contains(before.Network.NoCarrier, device) })
}

// Isolation describes a lost route and the broken units that may have supplied it, such as a routing daemon or a VPN.
// It returns nil unless the host has both. The excused units were stopped on purpose.
func (c Condition) Isolation(before Condition, excused []string) []string {
	lost := c.NetworkLosses(before.Network.Parts).Where(func(p Part) bool { return p.Learnt }).Texts()
	for _, route := range c.goneRoutes(before) {
		lost = append(lost, "the route to "+route+" is gone")
	}
	if len(lost) == 0 || c.Unknown != "" || c.lostCarrier(before) {
		return nil
	}
	var causes []string
	for _, name := range slices.Sorted(maps.Keys(before.Units)) {
		if c.broke(name, before) && !slices.Contains(excused, name) {
			causes = append(causes, c.unit(name).Description)
		}
	}
	if name := c.muteRouter(before); name != "" {
		causes = append(causes, name+learnsNothing)
	}
	if len(causes) == 0 {
		return nil
	}
	return append(causes, lost[0])
}

// broke reports whether a unit that worked is down. A registered service may die of a partition, so it counts only as a routing daemon.
func (c Condition) broke(name string, before Condition) bool {
	was, is := before.Units[name], c.unit(name)
	routes, managed := routingDaemon.MatchString(name), slices.Contains(c.Managed, name)
	switch {
	case c.listed(name), managed && !routes:
		return false
	case was.Exited: // such as wg-quick
		return is.Failed
	case !was.Well, was.Duty == unit.Job:
		return false
	case is.Stopped:
		return c.Died(name) || routes && !managed
	}
	return is.Failed || is.Settling
}
