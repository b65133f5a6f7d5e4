package condition

import (
	"maps"
	"slices"
)

// Network holds the parts of a host's network that should outlast a patch.
type Network struct {
	Parts       Parts    `json:"parts"`                  // nil if nothing was recorded
	NoCarrier   []string `json:"no-carrier,omitempty"`   // the devices that are up, and have no signal
	NameServers []string `json:"name-servers,omitempty"` // those that a look-up would reach
	NoRouting   bool     `json:"no-routing,omitempty"`   // the program ip is missing, or has failed
	Routed      bool     `json:"routed,omitempty"`       // a routing daemon has installed a route
	// Standalone has the devices with a carrier of their own. Such a device can spare a port, as Azure's does its virtual function.
	Standalone []string `json:"standalone,omitempty"`
}

// Parts holds each part under the sentence that reports its loss.
type Parts map[string]Part

// Part is an address, a route, a rule, a firewall table or the resolver.
type Part struct {
	Kind     PartKind `json:"kind"`
	Vital    bool     `json:"vital,omitempty"`  // its loss fails a turn
	Learnt   bool     `json:"learnt,omitempty"` // it comes from another machine, as by DHCP
	Device   string   `json:"device,omitempty"`
	Address  string   `json:"address,omitempty"`  // only for a fixed address
	Floating bool     `json:"floating,omitempty"` // that address may move to another host
	Rules    int      `json:"rules,omitempty"`    // their number in a firewall table
	Engine   string   `json:"engine,omitempty"`   // the program that has made those rules for its guests
}

// PartKind classifies a Part.
type PartKind string

const (
	Routing  PartKind = "routing" // links, addresses, routes and their rules
	Resolver PartKind = "resolver"
	Firewall PartKind = "firewall"
)

// Texts returns the sorted descriptions of the parts' losses.
func (all Parts) Texts() []string { return slices.Sorted(maps.Keys(all)) }

// Has reports whether a part of an earlier record is still whole.
func (all Parts) Has(text string, was Part) bool {
	is, found := all[text]
	return found && is.Rules >= was.Rules
}

// Where returns the parts that fit.
func (all Parts) Where(fits func(Part) bool) Parts {
	found := Parts{}
	for text, p := range all {
		if fits(p) {
			found[text] = p
		}
	}
	return found
}

// NetworkLosses returns the parts of an earlier record that the host now lacks. A network manager withdraws the addresses, routes
// and name servers of a device without a carrier, so those do not count.
func (c Condition) NetworkLosses(before Parts) Parts {
	lost := Parts{}
	if c.Network.Parts == nil {
		return lost
	}
	unplugged := c.Unplugged(before)
	for text, was := range before {
		switch {
		case c.Network.Parts.Has(text, was), was.Floating:
		case was.Kind == Routing && c.Network.NoRouting:
		case slices.Contains(c.Network.NoCarrier, was.Device):
		case unplugged && was.Device == "" && was.Kind != Firewall:
		case was.Device != "" && c.listed(was.Device), was.Address != "" && c.listed(was.Address):
		case c.engineRests(was.Engine):
		default:
			lost[text] = was
		}
	}
	for _, device := range c.Network.Standalone {
		delete(lost, device+lostLastPort)
	}
	return lost
}

// Unplugged reports whether the device of a vital part has lost its carrier.
func (c Condition) Unplugged(before Parts) bool {
	return len(before.Where(func(p Part) bool { return p.Vital && slices.Contains(c.Network.NoCarrier, p.Device) })) > 0
}
