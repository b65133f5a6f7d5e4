package graceful

import (
	"cmp"
	"maps"
	"math"
	"net"
	"net/http"
	"net/netip"
	"slices"
	"syscall"
	"time"
)

const (
	maxConnections = 4096
	// evictionGrace is how long an anonymous request may run before its connection can be evicted.
	evictionGrace = time.Second
)

// limits caps the number of client connections. When a limit is exceeded, the oldest anonymous connection is
// evicted. Filling the server with silent connections therefore cannot lock out a client that logs in
// promptly, even from the same address.
type limits struct {
	all       int
	anonymous int // the limit for connections without a login; the rest is reserved for logged-in clients
	address   int // the limit for connections without a login from one address
}

// limitsFor gives clients at most half of the process's file descriptors.
func limitsFor(descriptors uint64) limits {
	all := int(min(descriptors/2, maxConnections))
	return limits{all: all, anonymous: all - all/4, address: all / 4}
}

// descriptors returns the process's limit on open files.
func descriptors() uint64 {
	var l syscall.Rlimit
	if err := syscall.Getrlimit(syscall.RLIMIT_NOFILE, &l); err != nil {
		return math.MaxUint64
	}
	return l.Cur
}

// Network returns the prefix that counts as one client address: the address itself for IPv4, and the /64 for
// IPv6. All invalid addresses map to the zero prefix.
func Network(host string) netip.Prefix {
	ip, err := netip.ParseAddr(host)
	if err != nil {
		return netip.Prefix{}
	}
	ip = ip.Unmap().WithZone("")
	p, _ := ip.Prefix(min(ip.BitLen(), 64)) // cannot fail: the length is valid for ip
	return p
}

func networkOf(a net.Addr) netip.Prefix {
	host, _, err := net.SplitHostPort(a.String())
	if err != nil {
		host = a.String()
	}
	return Network(host)
}

// excess returns the connection to evict now that c was added, or nil. The caller holds mu.
func (s *connections) excess(c *connection, now time.Time) *connection {
	anonymous, from := 0, map[netip.Prefix]int{}
	for other := range s.all {
		if !other.loggedIn {
			anonymous++
			from[other.from]++
		}
	}
	full := len(s.all) > s.limits.all
	switch {
	case from[c.from] > s.limits.address:
		return cmp.Or(s.oldest(c, func(o *connection) bool { return o.from == c.from && o.replaceable(now) }), c)
	case full || anonymous > s.limits.anonymous:
		most := slices.Max(slices.Collect(maps.Values(from))) // evict from the address with the most connections first
		return cmp.Or(
			s.oldest(c, func(o *connection) bool { return from[o.from] == most && o.replaceable(now) }),
			s.oldest(c, func(o *connection) bool { return o.replaceable(now) }),
			s.oldest(c, func(o *connection) bool { return full && o.state == http.StateIdle }),
			c)
	}
	return nil
}

// replaceable reports whether c may be evicted: it is anonymous, and has no complete request younger than
// evictionGrace.
func (c *connection) replaceable(now time.Time) bool {
	return !c.loggedIn && (c.state != http.StateActive || c.bodyPending || now.Sub(c.since) >= evictionGrace)
}

// oldest returns the oldest matching connection other than c, or nil.
func (s *connections) oldest(c *connection, match func(*connection) bool) (first *connection) {
	for o := range s.all {
		if o != c && match(o) && (first == nil || o.accepted.Before(first.accepted)) {
			first = o
		}
	}
	return first
}
