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

	"github.com/theseusd/theseus/internal/membername"
)

// Address is where others reach a listener of this member.
func (c Config) Address(l net.Listener) string {
	_, port, err := net.SplitHostPort(l.Addr().String())
	if err != nil {
		return l.Addr().String()
	}
	return net.JoinHostPort(c.Advertise, port)
}

// Hosts are the names in this member's certificates; api is the listener of its API.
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
	// A host name, or a name from an earlier release, may be one that no certificate can hold.
	return slices.DeleteFunc(hosts, func(host string) bool { return membername.Check(host) != nil })
}

// checkCertificate fails if nobody can check whether the certificate of the API is the right one.
func (c Config) checkCertificate() error {
	switch {
	case (c.APICert == "") != (c.APIKey == ""):
		return errors.New("--api-cert and --api-key: set both or neither")
	case c.APICert != "" && c.Guessed:
		return errors.New("--api-cert: set --advertise, too, to a host name or an address that the certificate names: clients and other members reach this member by it")
	}
	return nil
}

// advertised is the host that others reach this member by: the one it listens on if
// that is one, else, as a guess, the address of the default route.
func advertised(host string) (_ string, guessed bool) {
	if ip := net.ParseIP(host); host != "" && (ip == nil || !ip.IsUnspecified()) {
		return host, false
	}
	// Connecting a datagram socket sends nothing; it only picks a route.
	conn, err := net.Dial("udp", "192.0.2.1:9")
	if err != nil {
		return "127.0.0.1", true
	}
	defer conn.Close()
	return conn.LocalAddr().(*net.UDPAddr).IP.String(), true
}

// checkOrigins takes them as browsers send them.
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
