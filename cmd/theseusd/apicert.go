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

// earlyWarning is how long before its end a certificate is an issue; of one that lives for a
// short time only, it is the last third.
const earlyWarning = 14 * 24 * time.Hour

// apiCertificate selects the TLS certificate for an API client: the operator's or the cluster's.
type apiCertificate struct {
	certFiles
	// Cluster is the certificate that the cluster's CA has signed. It may wait for it.
	Cluster func(*tls.ClientHelloInfo) (*tls.Certificate, error)

	mu    sync.Mutex       // held for what follows
	pair  *tls.Certificate // nil: there is none, and all are shown the cluster's
	fault error            // why the files are not shown as they are now
}

// Load reads the files anew, for connections that begin from now on. If they are not good, the
// certificate before stays.
func (c *apiCertificate) Load(now time.Time) error {
	if c.Cert == "" {
		return nil
	}
	pair, err := c.read()
	if err == nil {
		err = c.inTime(pair.Leaf, now)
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

// onlyOutOfDate reports whether err of Load is that the certificate has expired, or has yet to begin:
// it is shown then if there is no other.
func onlyOutOfDate(err error) bool { return errors.As(err, new(timeError)) }

// Issues are what people should know of the certificate.
func (c *apiCertificate) Issues(now time.Time) []string {
	c.mu.Lock()
	defer c.mu.Unlock()
	switch {
	case c.fault != nil && c.pair == nil:
		return []string{fmt.Sprintf("the API shows the certificate of the cluster's CA, since its own is invalid: %v", c.fault)}
	case c.fault != nil:
		return []string{fmt.Sprintf("the API shows the certificate from before the last reload, which expires at %s: %v", stamp(c.pair.Leaf.NotAfter), c.fault)}
	case c.pair == nil:
		return nil
	}
	leaf := c.pair.Leaf
	if left := leaf.NotAfter.Sub(now); left > min(earlyWarning, leaf.NotAfter.Sub(leaf.NotBefore)/3) {
		return nil
	}
	return []string{fmt.Sprintf("the certificate of the API, --api-cert %s, expires at %s: renew it, then send theseusd SIGHUP (systemctl reload)", c.Cert, stamp(leaf.NotAfter))}
}

// Ends is when the operator's certificate expires, if there is one.
func (c *apiCertificate) Ends() (at time.Time, some bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.pair == nil {
		return at, false
	}
	return c.pair.Leaf.NotAfter, true
}

// Choose is for the API's tls.Config. The cluster's certificate is for those who have only its CA
// to go by: joiners and other theseusd, who say so, programs on this machine, such as migrations,
// and whoever asks for a name that the operator's certificate does not have.
func (c *apiCertificate) Choose(hello *tls.ClientHelloInfo) (*tls.Certificate, error) {
	c.mu.Lock()
	own := c.pair
	c.mu.Unlock()
	if own == nil || slices.Contains(hello.SupportedProtos, pki.ProtocolCluster) {
		return c.Cluster(hello)
	}
	host, local := asked(hello)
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

// asked is by which name or address a client wants this server; local is that it does so from
// this machine, and by an address.
func asked(hello *tls.ClientHelloInfo) (host string, local bool) {
	if hello.ServerName != "" {
		return hello.ServerName, false
	}
	to, from := address(hello.Conn.LocalAddr()), address(hello.Conn.RemoteAddr())
	return to.String(), from.IsLoopback() || from == to
}

func address(a net.Addr) netip.Addr {
	at, _ := netip.ParseAddrPort(a.String()) // of a TCP connection it is one
	return at.Addr().Unmap().WithZone("")
}
