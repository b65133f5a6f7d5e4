// Package proxy finds the address of a client behind trusted reverse proxies, and names the
// forward proxy in the error of a request.
package proxy

import (
	"fmt"
	"net/http"
	"net/netip"
	"slices"
	"strings"
)

// Trusted lists the networks of the proxies whose X-Forwarded-For header is trusted.
type Trusted []netip.Prefix

// Parse reads addresses and networks such as 192.0.2.7 and 192.0.2.0/24.
func Parse(texts []string) (trusted Trusted, err error) {
	for _, text := range texts {
		network, err := netip.ParsePrefix(text)
		if addr, isAddr := address(text); isAddr {
			network, err = addr.Prefix(addr.BitLen())
		}
		if err != nil || network.Bits() == 0 {
			return nil, fmt.Errorf("%q: expected the address of a proxy such as 192.0.2.7, or its network such as 192.0.2.0/24; trusting all addresses would let any client forge its address", text)
		}
		trusted = append(trusted, network)
	}
	return trusted, nil
}

func address(text string) (netip.Addr, bool) {
	addr, err := netip.ParseAddr(text)
	return addr.Unmap().WithZone(""), err == nil
}

func (t Trusted) contains(addr netip.Addr) bool {
	return slices.ContainsFunc(t, func(network netip.Prefix) bool { return network.Contains(addr) })
}

// Client returns the address of the client of r, in the form of r.RemoteAddr. Each proxy appends the address
// of its peer, so the header is read from the right, up to the first address that is not trusted. The client
// may have forged anything before that.
func (t Trusted) Client(r *http.Request) string {
	client := r.RemoteAddr
	hops := strings.Split(strings.Join(r.Header.Values("X-Forwarded-For"), ","), ",")
	for _, hop := range slices.Backward(hops) {
		if peer, ok := host(client); !ok || !t.contains(peer) {
			break
		}
		next, ok := host(strings.TrimSpace(hop))
		if !ok {
			break
		}
		client = netip.AddrPortFrom(next, 0).String()
	}
	return client
}

// host reads an address with or without a port.
func host(text string) (netip.Addr, bool) {
	if withPort, err := netip.ParseAddrPort(text); err == nil {
		text = withPort.Addr().String()
	}
	return address(text)
}
