package condition

import (
	"cmp"
	"slices"
	"strings"

	"github.com/theseusd/theseus/internal/text/lazyregexp"
)

// This file finds the parts of a Network in the output of ip(8).

var (
	// dialledDevice matches the devices of VPNs that get their addresses and routes from a peer.
	dialledDevice = lazyregexp.New(`^(tun|tap|tailscale|zt|nebula|wt\d|ppp)`)
	// daemonProtocol matches the marks of routing daemons on their routes.
	daemonProtocol = lazyregexp.New(`^(bgp|ospf|isis|rip|eigrp|babel|bird|zebra)$`)
	// fleetingPolicy matches the routing rules of virtual addresses and leases, and the priorities that pods have on AWS.
	fleetingPolicy = lazyregexp.New(`proto (keepalived|18|112|dhcp|ra)\b|^(512|1536):`)
)

const (
	lostDefault4 = "the default route is gone"
	lostDefault6 = "the default route for IPv6 is gone"
	lostLastPort = " has lost its last port"
)

// addLinks returns the lasting devices that are up and have a carrier.
func (n *Network) addLinks(links string) (usable map[string]bool) {
	usable = map[string]bool{}
	hasPort := map[string]bool{} // the port of a guest gives a bridge a carrier too
	for line := range strings.Lines(links) {
		f := strings.Fields(line)
		if len(f) < 3 {
			continue
		}
		device, _, _ := strings.Cut(strings.TrimSuffix(f[1], ":"), "@")
		flags := strings.Split(strings.Trim(f[2], "<>"), ",")
		if slices.Contains(flags, "UP") {
			hasPort[wordAfter(f, "master")] = true
		}
		if !slices.Contains(flags, "UP") || device != "lo" && fleetingDevice.MatchString(device) {
			continue
		}
		if slices.Contains(flags, "NO-CARRIER") {
			n.NoCarrier = append(n.NoCarrier, device)
			continue
		}
		usable[device] = true
		neverHadPort := wordAfter(f, "state") == "UNKNOWN" // such a bridge claims a carrier, and so does an empty VRF
		if !neverHadPort && !slices.Contains(flags, "MASTER") {
			n.Standalone = append(n.Standalone, device)
		}
		// A bridge or a bond without ports merely seems to lack its carrier.
		if master := wordAfter(f, "master"); master != "" && !dialledDevice.MatchString(device) {
			n.Parts[master+lostLastPort] = Part{Kind: Routing, Vital: true, Device: device}
		}
	}
	n.Standalone = slices.DeleteFunc(n.Standalone, func(device string) bool { return hasPort[device] })
	return usable
}

// addRoutes adds the default routes, and the other routes that were configured on this host.
func (n *Network) addRoutes(routes string, usable map[string]bool) {
	for line := range strings.Lines(routes) {
		f := strings.Fields(line)
		device, table, protocol := wordAfter(f, "dev"), wordAfter(f, "table"), wordAfter(f, "proto")
		if len(f) < 2 || table == "local" || device != "" && !usable[device] {
			continue
		}
		n.Routed = n.Routed || daemonProtocol.MatchString(protocol)
		configured := slices.Contains([]string{"", "boot", "static"}, protocol) && !dialledDevice.MatchString(device)
		part := Part{Kind: Routing, Device: device, Learnt: !configured}
		text := "the route to " + f[0]
		if slices.Contains([]string{"blackhole", "unreachable", "prohibit", "throw", "local"}, f[0]) {
			text = "the " + f[0] + " route to " + f[1]
			configured = configured && strings.Contains(f[1], "/") // a single address is a ban
		}
		switch {
		case slices.Contains([]string{"keepalived", "18", "112"}, protocol):
		case f[0] == "default" && table == "":
			part.Vital = configured || protocol == "dhcp" || protocol == "ra"
			n.addDefault(part, slices.Contains(f, "pref"))
		case !configured, table == "220": // strongSwan has a route there for each connection
		case table != "":
			n.Parts[text+" in table "+table+" is gone"] = part
		default:
			n.Parts[text+" is gone"] = part
		}
	}
}

// addDefault keeps the first default route of each family. ip lists those of IPv4 first.
func (n *Network) addDefault(part Part, ipv6 bool) {
	switch {
	case !ipv6:
		n.Parts[lostDefault4] = cmp.Or(n.Parts[lostDefault4], part)
	case !part.Learnt || !n.Parts[lostDefault4].Vital: // a router's next advertisement may be half an hour away
		n.Parts[lostDefault6] = cmp.Or(n.Parts[lostDefault6], part)
	}
}

// addAddresses needs the routes.
func (n *Network) addAddresses(addresses string, usable map[string]bool, someMove bool) {
	own := n.Parts[lostDefault4].Device // its first address never moves
	for line := range strings.Lines(addresses) {
		f := strings.Fields(line)
		if len(f) < 4 || !usable[f[1]] {
			continue
		}
		device := f[1]
		switch {
		case strings.HasPrefix(device, "ppp"): // a server has one for each client
		case dialledDevice.MatchString(device):
			n.Parts["the tunnel "+device+" has no address"] = Part{Kind: Routing, Learnt: true, Device: device}
		case !slices.Contains(f, "dynamic"):
			address, _, _ := strings.Cut(f[3], "/")
			part := Part{Kind: Routing, Vital: true, Device: device, Address: address, Floating: someMove && device != own}
			n.Parts["the address "+f[3]+" is gone"] = part
		case f[2] == "inet":
			n.addLease(device)
		}
		if device == own {
			own = ""
		}
	}
}

// addLease notes a leased address, which may change, as may the name of its device.
func (n *Network) addLease(device string) {
	n.Parts[device+" has no address from DHCP"] = Part{Kind: Routing, Learnt: true, Device: device}
	n.Parts["the last address from DHCP is gone"] = Part{Kind: Routing, Vital: true, Learnt: true, Device: device}
	if route := n.Parts[lostDefault4]; route.Device == device { // dhclient does not mark its routes
		route.Learnt = true
		n.Parts[lostDefault4] = route
	}
}

func (n *Network) addRules(rules string) {
	for line := range strings.Lines(rules) {
		if f := strings.Fields(line); len(f) > 1 && !fleetingPolicy.MatchString(line) {
			n.Parts["the routing rule "+strings.Join(f[1:], " ")+" is gone"] = Part{Kind: Routing}
		}
	}
}
