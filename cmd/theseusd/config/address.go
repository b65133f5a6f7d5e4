package config

import (
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"os"
	"slices"
	"strings"
	"syscall"

	"golang.org/x/sys/unix"

	"github.com/theseusd/theseus/model"
)

// Address returns the advertised address of a listener.
func (c Config) Address(l net.Listener) string {
	_, port, err := net.SplitHostPort(l.Addr().String())
	if err != nil {
		return l.Addr().String()
	}
	return net.JoinHostPort(c.Advertise, port)
}

// Hosts returns the names for this member's certificates; api is the API listener.
func (c Config) Hosts(api net.Listener) []string {
	hosts := []string{c.Advertise, "localhost", "127.0.0.1", c.Name}
	if at, err := netip.ParseAddrPort(api.Addr().String()); err == nil && !at.Addr().IsUnspecified() {
		hosts = append(hosts, at.Addr().String()) // c.Listen may be a name
	}
	if host, _, err := net.SplitHostPort(c.Listen); err == nil && host != "" {
		hosts = append(hosts, host)
	}
	if name, err := os.Hostname(); err == nil {
		hosts = append(hosts, name)
	}
	// Drop names that are invalid in a certificate, such as some host names or names from an earlier release.
	return slices.DeleteFunc(hosts, func(host string) bool { return model.CheckMemberName(host) != nil })
}

// checkCertificate validates the settings for the API certificate.
func (c Config) checkCertificate() error {
	switch {
	case (c.APICert == "") != (c.APIKey == ""):
		return errors.New("--api-cert and --api-key: set both or neither")
	case c.APICert != "" && c.Guessed:
		return errors.New("--api-cert: also set --advertise to a host name or an address that the certificate names: clients and other members reach this member by it")
	}
	return nil
}

// advertised returns the host to advertise: the listen host if it is specific, or else the address of the
// default route as a guess.
func advertised(host string) (_ string, guessed bool) {
	if ip := net.ParseIP(host); host != "" && (ip == nil || !ip.IsUnspecified()) {
		return host, false
	}
	return guess(routeTo("192.0.2.1"), routeTo("2001:db8::1")), true
}

// guess chooses between the addresses of the default routes. A nil address means that there is no such route.
func guess(v4, v6 net.IP) string {
	switch {
	case v6.IsGlobalUnicast() && !v4.IsGlobalUnicast():
		return v6.String()
	case v4 != nil:
		return v4.String()
	}
	return "127.0.0.1"
}

// routeTo returns this host's address on the route to another, or nil. Connecting a datagram
// socket sends nothing; it only picks a route.
func routeTo(address string) net.IP {
	const preferPublic = 2 // IPV6_PREFER_SRC_PUBLIC: a temporary address expires within days
	dialer := net.Dialer{Control: func(_, _ string, c syscall.RawConn) error {
		return c.Control(func(fd uintptr) {
			unix.SetsockoptInt(int(fd), unix.IPPROTO_IPV6, unix.IPV6_ADDR_PREFERENCES, preferPublic) // fails for IPv4
		})
	}}
	conn, err := dialer.Dial("udp", net.JoinHostPort(address, "9"))
	if err != nil {
		return nil
	}
	defer conn.Close()
	return conn.LocalAddr().(*net.UDPAddr).IP
}

// checkOrigins validates the CORS origins, which must have the form that browsers send.
func (c *Config) checkOrigins() error {
	for _, origin := range c.CORSOrigins {
		if origin == "*" {
			continue
		}
		if err := http.NewCrossOriginProtection().AddTrustedOrigin(origin); err != nil || strings.Contains(origin, "*") {
			return fmt.Errorf("--cors-origin %q: expected an origin such as https://tools.example.com, without a path, or *", origin)
		}
	}
	return nil
}
