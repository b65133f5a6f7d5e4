package patch

import (
	"cmp"
	"maps"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/theseusd/theseus/internal/os/proc"
	"github.com/theseusd/theseus/internal/os/unit"
)

// hostBound returns the listeners that serve only their own host, sorted. No other host could take their clients over, so
// a drain or a gate would protect nothing. ports holds the ports of each listener.
func (l Local) hostBound(ports map[string][]string) (names []string) {
	c, _ := l.hostConfig() // a host that is not enabled ignores nothing
	programs := map[string][]string{}
	for _, pid := range proc.All() {
		if name := cmp.Or(unit.Of(pid), proc.Name(pid)); ports[name] != nil && len(proc.Sockets(pid)) > 0 {
			programs[name] = append(programs[name], filepath.Base(proc.Executable(pid).Path))
		}
	}
	for _, name := range slices.Sorted(maps.Keys(ports)) {
		if c.Ignores(name) || (listener{name, ports[name], programs[name]}).hostBound() {
			names = append(names, name)
		}
	}
	return names
}

// listener is a unit that listens, or a program outside of any unit.
type listener struct {
	name     string
	ports    []string // as in condition.Listeners
	programs []string // of its processes that have a socket
}

func (l listener) hostBound() bool {
	idle := l.name == initName // systemd holds the socket, and no service runs that could be stopped
	servesOthers := func(program string) bool { return !showsHost(program) }
	onlyShowsHost := len(l.programs) > 0 && !slices.ContainsFunc(l.programs, servesOthers)
	return idle || showsHost(l.name) || onlyShowsHost || !slices.ContainsFunc(l.ports, hasRemoteClients)
}

// showsHost reports whether a program or a unit gives a login to its host, or its metrics. Prometheus's convention
// puts the word exporter into the name.
func showsHost(name string) bool {
	return strings.HasPrefix(name, "sshd") || strings.Contains(name, "exporter")
}

// hasRemoteClients reports whether other machines may depend on a port for more than access to this host.
func hasRemoteClients(port string) bool {
	const ssh, firstUserPort = 22, 1024
	text, protocol, _ := strings.Cut(port, "/")
	number, _ := strconv.Atoi(text) // condition.Listeners has printed it
	switch protocol {
	case "tcp":
		return number != ssh
	case "udp":
		return number >= firstUserPort // time, SNMP and syslog have no connection to drain; a name server also has TCP
	}
	return false // on loopback
}
