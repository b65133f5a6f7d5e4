package condition

import (
	"cmp"
	"maps"
	"os"
	"slices"
	"strconv"
	"strings"

	"github.com/theseusd/theseus/internal/os/unit"
)

func (c Condition) lostPorts(before Condition) (all []Loss) {
	for _, port := range slices.Sorted(maps.Keys(before.Ports)) {
		owner := before.Ports[port]
		public := strings.TrimSuffix(port, onLoopback)
		mayHaveMoved := port != public || !c.Units[owner].Well || c.highPorts(owner) >= before.highPorts(owner)
		switch {
		case c.Ports[port] != "", c.listed(owner), c.mayEnd(owner, before), ephemeral(port) && mayHaveMoved:
		case c.Ports[public] != "":
			all = append(all, warning(port, owner+" has opened "+public+", which was only"+onLoopback, Holds))
		case c.Ports[port+onLoopback] != "":
			all = append(all, warning(port, owner+" now has "+port+" only"+onLoopback, Holds))
		case !c.Ignores(owner):
			all = append(all, warning(port, owner+" no longer listens on "+port, c.holdForClosed(port, before)))
		}
	}
	return all
}

// mayEnd reports whether a unit is a job, or has stopped after its work for a job, a login or a client.
func (c Condition) mayEnd(name string, before Condition) bool {
	was, known := before.Units[name]
	served := known && was.Duty != unit.Always && !was.ByHand && c.unit(name).Stopped
	return was.Duty == unit.Job || served
}

// highPorts counts the ephemeral ports of a unit that other hosts can reach.
func (c Condition) highPorts(owner string) (n int) {
	for port, name := range c.Ports {
		if name == owner && ephemeral(port) && !strings.HasSuffix(port, onLoopback) {
			n++
		}
	}
	return n
}

// holdForClosed leaves the verdict to the port's unit, if that is down and reported itself.
func (c Condition) holdForClosed(port string, before Condition) Hold {
	owner := before.Ports[port]
	was, known := before.Units[owner]
	is := c.unit(owner)
	switch {
	case before.mayBeRandom(port): // one for UDP may be a client's
		return holdsIf(is.Active && strings.Contains(port, "/tcp") && c.portCount(owner) < before.portCount(owner))
	case is.Active && !is.Exited, c.wasRenamed(owner, before), c.hasNewSocket(owner, before):
		return Holds
	case !known:
		return HoldsByTurn
	case was.ByHand && is.Stopped:
		return before.holdForEnded()
	}
	return NoHold
}

func (c Condition) portCount(owner string) (n int) {
	for port, name := range c.Ports {
		if name == owner && strings.Contains(port, "/tcp") {
			n++
		}
	}
	return n
}

// mayBeRandom reports whether the kernel may have chosen a port, or bindresvport(3), as for rpc.statd.
func (c Condition) mayBeRandom(port string) bool {
	n := portNumber(port)
	reserved := strings.Contains(port, "/udp") && n >= 600 && n < 1024
	return reserved || n >= cmp.Or(c.RandomPorts, firstEphemeral)
}

// firstRandomPort returns 0 if the range is unknown.
func firstRandomPort() int {
	text, _ := os.ReadFile("/proc/sys/net/ipv4/ip_local_port_range")
	first, _, _ := strings.Cut(string(text), "\t")
	n, _ := strconv.Atoi(first)
	return n
}
