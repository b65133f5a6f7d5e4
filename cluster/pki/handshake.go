package pki

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"time"
)

// HandshakeLimit bounds a handshake, on either side.
const HandshakeLimit = 5 * time.Second

// queued is a connection that may have to wait before the costly part of its handshake.
type queued interface {
	AwaitTurn(ctx context.Context, protocols []string) error
}

// Accept performs the server handshake on the member port, and returns the client's identity. The handshake
// fails if admit returns an error.
func (k *Keys) Accept(ctx context.Context, raw net.Conn, admit func(Peer) error, protocols ...string) (c *tls.Conn, peer Peer, err error) {
	t, err := k.trust()
	if err != nil {
		return nil, peer, err
	}
	c = tls.Server(raw, &tls.Config{
		MinVersion: tls.VersionTLS13, Certificates: []tls.Certificate{t.member},
		ClientAuth: tls.RequireAnyClientCert, // VerifyConnection identifies the client
		NextProtos: protocols, SessionTicketsDisabled: true,
		GetConfigForClient: func(hello *tls.ClientHelloInfo) (*tls.Config, error) {
			if q, waits := raw.(queued); waits {
				return nil, q.AwaitTurn(ctx, hello.SupportedProtos)
			}
			return nil, nil
		},
		VerifyConnection: func(s tls.ConnectionState) (err error) {
			if peer.Protocol = s.NegotiatedProtocol; peer.Protocol == "" {
				return errors.New("no ALPN protocol was negotiated")
			}
			if peer.ID, peer.Stranger, err = k.identify(s.PeerCertificates, t.roots, x509.ExtKeyUsageClientAuth, k.now); err != nil {
				return err
			}
			return admit(peer)
		},
	})
	if err := c.HandshakeContext(ctx); err != nil {
		return nil, peer, err
	}
	return c, peer, nil
}

func (k *Keys) now(*x509.Certificate) time.Time { return k.Clock.Now() }

// Dial connects to a member. Unless want is empty, the certificate must carry that member ID. The address is
// not checked against the certificate, because addresses can change.
func (k *Keys) Dial(ctx context.Context, address, protocol, want string) (net.Conn, error) {
	return k.DialAt(ctx, address, protocol, want, k.now)
}

// DialAt is like Dial, but calls at with the peer's certificate and verifies the certificate as of the
// returned time.
func (k *Keys) DialAt(ctx context.Context, address, protocol, want string, at func(*x509.Certificate) time.Time) (net.Conn, error) {
	t, err := k.trust()
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, HandshakeLimit)
	defer cancel()
	raw, err := new(net.Dialer).DialContext(ctx, "tcp", address)
	if err != nil {
		return nil, err
	}
	c := tls.Client(raw, &tls.Config{
		MinVersion: tls.VersionTLS13, Certificates: []tls.Certificate{t.member},
		NextProtos: []string{protocol}, ClientSessionCache: nil,
		InsecureSkipVerify: true, // VerifyConnection checks the member ID instead of a host name
		VerifyConnection: func(s tls.ConnectionState) error {
			id, stranger, err := k.identify(s.PeerCertificates, t.roots, x509.ExtKeyUsageServerAuth, at)
			switch {
			case err != nil:
				return err
			case want != "" && id != want:
				return fmt.Errorf("reached member %s instead of %s", id, want)
			case stranger != nil:
				return stranger
			}
			return nil
		},
	})
	if err := c.HandshakeContext(ctx); err != nil {
		raw.Close()
		return nil, fmt.Errorf("TLS handshake with %s: %w", address, err)
	}
	return c, nil
}

// verifyChain returns an error unless chain leads to one of roots and is valid at the given time.
func verifyChain(chain []*x509.Certificate, roots *x509.CertPool, as x509.ExtKeyUsage, at func(*x509.Certificate) time.Time) error {
	if len(chain) == 0 {
		return errors.New("the server sent no certificate")
	}
	between := x509.NewCertPool()
	for _, c := range chain[1:] {
		between.AddCert(c)
	}
	_, err := chain[0].Verify(x509.VerifyOptions{Roots: roots, Intermediates: between, CurrentTime: at(chain[0]),
		KeyUsages: []x509.ExtKeyUsage{as}})
	return err
}

// verifyFingerprint returns an error unless an API server's chain leads to the CA with the given fingerprint.
// It rejects member-port certificates, because every joiner gets one before it is a member.
func verifyFingerprint(chain []*x509.Certificate, wantFingerprint string) error {
	if len(chain) > 0 {
		if id, err := memberID(chain[0]); err == nil {
			return fmt.Errorf("this is the certificate of member %s for the member port, not an API certificate", id)
		}
	}
	roots := x509.NewCertPool()
	for _, c := range chain {
		if c.IsCA && fingerprint(c) == wantFingerprint {
			roots.AddCert(c)
		}
	}
	return verifyChain(chain, roots, x509.ExtKeyUsageServerAuth, func(*x509.Certificate) time.Time { return time.Now() })
}
