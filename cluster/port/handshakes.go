package port

import (
	"net"
	"slices"
	"sync"
)

// Limits on concurrent handshakes. Members finish theirs within milliseconds.
const (
	handshakesAtOnce  = 256
	handshakesFromOne = 32   // per address
	familiarKept      = 1024 // addresses
)

// handshakes tracks the handshakes in progress, oldest first. At a limit, the oldest is evicted, so clients
// that stall cannot lock members out, even from the same address. Addresses that have authenticated before
// are evicted last.
type handshakes struct {
	mu       sync.Mutex // guards the fields below
	open     []*handshake
	familiar map[string]bool // addresses that have authenticated before
}

type handshake struct {
	net.Conn
	from string
}

// begin registers a handshake, evicting another if needed. The caller must call end.
func (h *handshakes) begin(c net.Conn) *handshake {
	from, _, err := net.SplitHostPort(c.RemoteAddr().String())
	if err != nil {
		from = c.RemoteAddr().String()
	}
	one := &handshake{Conn: c, from: from}
	h.mu.Lock()
	defer h.mu.Unlock()
	h.open = append(h.open, one)
	if i := h.excess(from); i >= 0 {
		h.open[i].Close()
		h.open = slices.Delete(h.open, i, i+1)
	}
	return one
}

// excess returns the index of the handshake to evict, or -1. It is called with mu held.
func (h *handshakes) excess(from string) int {
	n := 0
	for _, one := range h.open {
		if one.from == from {
			n++
		}
	}
	switch {
	case n > handshakesFromOne:
		return slices.IndexFunc(h.open, func(o *handshake) bool { return o.from == from })
	case len(h.open) > handshakesAtOnce:
		return max(0, slices.IndexFunc(h.open, func(o *handshake) bool { return !h.familiar[o.from] }))
	}
	return -1
}

// end unregisters a handshake. done means that the client authenticated.
func (h *handshakes) end(one *handshake, done bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.open = slices.DeleteFunc(h.open, func(o *handshake) bool { return o == one })
	if !done {
		return
	}
	if h.familiar == nil || len(h.familiar) >= familiarKept {
		h.familiar = map[string]bool{}
	}
	h.familiar[one.from] = true
}
