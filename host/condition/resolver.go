package condition

import (
	"net/netip"
	"os"
	"slices"
	"strings"
)

// NoResolution is the key of the resolver in Parts.
const NoResolution = "names no longer resolve: see /etc/resolv.conf and /etc/nsswitch.conf"

// addResolver follows the resolver's configuration to its servers. It sends no query, so a partition changes nothing.
func (c *Condition) addResolver() {
	sources := settings("/etc/nsswitch.conf", "hosts:")
	var servers []string
	if slices.Contains(sources, "resolve") && c.Units["systemd-resolved.service"].Active {
		servers = serversOfResolved()
	} else if len(sources) == 0 || slices.Contains(sources, "dns") {
		servers = serversOfLibc()
	}
	if len(servers) == 0 {
		return
	}
	c.Network.NameServers = servers
	c.Network.Parts[NoResolution] = Part{Kind: Resolver, Vital: true, Learnt: c.Network.Parts[lostDefault4].Learnt}
}

func serversOfResolved() []string { return settings("/run/systemd/resolve/resolv.conf", "nameserver") }

func serversOfLibc() (servers []string) {
	named := settings("/etc/resolv.conf", "nameserver")
	if len(named) == 0 {
		named = []string{"127.0.0.1"}
	}
	for _, server := range named {
		switch address, err := netip.ParseAddr(server); {
		case err != nil, address.IsLoopback() && !servesNames(address):
		case server == "127.0.0.53", server == "127.0.0.54":
			servers = append(servers, serversOfResolved()...)
		default:
			servers = append(servers, server)
		}
	}
	return servers
}

// servesNames reports whether a socket of this host takes queries for an address.
func servesNames(address netip.Addr) (found bool) {
	for _, table := range []string{"udp", "udp6"} {
		eachRow(table, func(f []string) { // portsOf has reported any error
			bound, port, _ := strings.Cut(f[1], ":")
			fits := addressOf(bound) == address || addressOf(bound).IsUnspecified()
			found = found || fits && fromHex(port) == 53
		})
	}
	return found
}

// settings returns the words after a keyword in the lines of a file. Like libc, it treats an unreadable file as empty.
func settings(file, keyword string) (words []string) {
	text, _ := os.ReadFile(file)
	for line := range strings.Lines(string(text)) {
		line, _, _ = strings.Cut(line, "#")
		if rest, found := strings.CutPrefix(strings.TrimSpace(line), keyword); found {
			words = append(words, strings.Fields(rest)...)
		}
	}
	return words
}
