package main

import (
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/theseusd/theseus/cluster/pki"
)

// earlyWarning is how long before a certificate's expiry the warning starts. For a short-lived certificate,
// it starts in the last third of the lifetime.
const earlyWarning = 14 * 24 * time.Hour

// apiCertificate selects the TLS certificate for an API client: the operator's or the cluster's.
type apiCertificate struct {
	certFiles
	// Cluster returns the certificate signed by the cluster's CA. It may block until one exists.
	Cluster func(*tls.ClientHelloInfo) (*tls.Certificate, error)

	mu    sync.Mutex       // guards the fields below
	pair  *tls.Certificate // nil: all clients get the cluster's certificate
	fault error            // why the current files are not in use
}

// Load rereads the files for new connections. If they are invalid, the previous certificate stays.
func (c *apiCertificate) Load(now time.Time) error {
	if c.Cert == "" {
		return nil
	}
	pair, err := c.read()
	if err == nil {
		err = c.checkValidity(pair.Leaf, now)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if err == nil || c.pair == nil && onlyOutOfDate(err) {
		c.pair, c.fault = pair, nil
	} else {
		c.fault = err
	}
	return err
}

// onlyOutOfDate reports whether Load failed only because the certificate is expired or not yet valid. Such a
// certificate is served if there is no other.
func onlyOutOfDate(err error) bool { return errors.As(err, new(timeError)) }

// Issues returns warnings about the certificate.
func (c *apiCertificate) Issues(now time.Time) []string {
	c.mu.Lock()
	defer c.mu.Unlock()
	switch {
	case c.fault != nil && c.pair == nil:
		return []string{fmt.Sprintf("the API serves a certificate issued by the cluster's CA, because the configured one is invalid: %v", c.fault)}
	case c.fault != nil:
		return []string{fmt.Sprintf("the API serves the certificate from before the last reload, which expires at %s: %v", stamp(c.pair.Leaf.NotAfter), c.fault)}
	case c.pair == nil:
		return nil
	}
	leaf := c.pair.Leaf
	if left := leaf.NotAfter.Sub(now); left > min(earlyWarning, leaf.NotAfter.Sub(leaf.NotBefore)/3) {
		return nil
	}
	return []string{fmt.Sprintf("the certificate of the API, --api-cert %s, expires at %s: renew it, then send theseusd SIGHUP (systemctl reload)", c.Cert, stamp(leaf.NotAfter))}
}

// Ends returns the expiry time of the operator's certificate, if any.
func (c *apiCertificate) Ends() (at time.Time, some bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.pair == nil {
		return at, false
	}
	return c.pair.Leaf.NotAfter, true
}

// Choose selects the certificate for a handshake. The cluster's certificate is served to clients that trust
// only the cluster's CA: joiners and other daemons, which identify themselves, and local programs such as
// migrations. It is also served if the requested name is missing from the operator's certificate.
func (c *apiCertificate) Choose(hello *tls.ClientHelloInfo) (*tls.Certificate, error) {
	c.mu.Lock()
	own := c.pair
	c.mu.Unlock()
	if own == nil || slices.Contains(hello.SupportedProtos, pki.ProtocolCluster) {
		return c.Cluster(hello)
	}
	host, local := requestedHost(hello)
	if !local && own.Leaf.VerifyHostname(host) == nil {
		return own, nil
	}
	clusters, err := c.Cluster(hello)
	if err != nil {
		return nil, err
	}
	if clusters.Leaf.VerifyHostname(host) != nil {
		return own, nil
	}
	return clusters, nil
}

// requestedHost returns the host that the client requested. local is true for a client on this machine that connected
// by IP address.
func requestedHost(hello *tls.ClientHelloInfo) (host string, local bool) {
	if hello.ServerName != "" {
		return hello.ServerName, false
	}
	to, from := address(hello.Conn.LocalAddr()), address(hello.Conn.RemoteAddr())
	return to.String(), from.IsLoopback() || from == to
}

func address(a net.Addr) netip.Addr {
	at, _ := netip.ParseAddrPort(a.String()) // always valid for TCP
	return at.Addr().Unmap().WithZone("")
}
