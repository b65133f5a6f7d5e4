package pki

import (
	"bytes"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/theseusd/theseus/internal/os/durable"
)

// ProtocolCluster is the ALPN protocol that API clients offer, in addition to HTTP, if they trust only the
// cluster's CA. The server then presents the certificate from that CA, even if the API is configured with
// another certificate.
const ProtocolCluster = "theseus-cluster/1"

// ServerRequest is a request for a member's API certificate.
type ServerRequest struct {
	CSR    []byte `json:"csr"`    // PEM, with the hosts
	Before []byte `json:"before"` // PEM; the certificate to replace, if any
}

// Trust adds a PEM bundle of CAs to those that local API clients trust. It also self-signs a member
// certificate if there is none, as the other members check only its key.
func (k *Keys) Trust(id string, cas []byte) error {
	k.mu.Lock()
	defer k.mu.Unlock()
	trusted, err := parseAll(cas)
	if err != nil {
		return fmt.Errorf("parse the API CAs: %w", err)
	}
	for _, old := range k.cas {
		if !slices.ContainsFunc(trusted, old.Equal) {
			trusted = append(trusted, old)
		}
	}
	if err := k.trustOnly(trusted); err != nil {
		return err
	}
	k.byKey = true
	return k.selfSign(id)
}

// Distrust replaces the CAs that local API clients trust with cas.
func (k *Keys) Distrust(cas []byte) error {
	k.mu.Lock()
	defer k.mu.Unlock()
	trusted, err := parseAll(cas)
	if err != nil {
		return fmt.Errorf("parse the API CAs: %w", err)
	}
	return k.trustOnly(trusted)
}

// trustOnly replaces the trusted CAs. The caller holds k.mu.
func (k *Keys) trustOnly(trusted []*x509.Certificate) error {
	if slices.EqualFunc(k.cas, trusted, (*x509.Certificate).Equal) {
		return nil
	}
	var all []byte
	for _, ca := range trusted {
		all = append(all, encodeCert(ca.Raw)...)
	}
	if err := durable.WriteBytes(k.path("ca.pem"), 0o644, all); err != nil {
		return err
	}
	k.cas = trusted
	return nil
}

// Begin creates the key and certificate of a cluster's first member.
func (k *Keys) Begin(id string) error {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.selfSign(id)
}

// selfSign creates a self-signed member certificate if none matches id. It is called with k.mu held.
func (k *Keys) selfSign(id string) error {
	if k.member != nil && memberSubject(id).fits(k.member.Leaf) {
		return nil
	}
	key, err := k.key("member")
	if err != nil {
		return err
	}
	own := authority{cert: &x509.Certificate{Subject: pkix.Name{CommonName: id}}, key: key}
	cert, err := own.issue(key.Public(), memberSubject(id), time.Now(), nil)
	if err != nil {
		return err
	}
	if err := durable.WriteBytes(k.path("member.pem"), 0o644, cert); err != nil {
		return err
	}
	k.member, err = k.loadPair("member")
	return err
}

// Wanted returns a request for an API certificate with these hosts. It returns nil if the current certificate
// matches and was signed by caPEM. If renew is set, that certificate must also not be due for renewal.
func (k *Keys) Wanted(caPEM []byte, name string, hosts []string, renew bool) (*ServerRequest, error) {
	ca, err := ParseCertificate(caPEM)
	if err != nil {
		return nil, fmt.Errorf("read the API CA: %w", err)
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	s := serverSubject(name, hosts)
	ours := k.server != nil && k.server.Leaf.CheckSignatureFrom(ca) == nil
	if ours && s.fits(k.server.Leaf) && !(renew && due(k.server.Leaf, k.Clock.Now())) {
		return nil, nil
	}
	key, err := k.key("server")
	if err != nil {
		return nil, err
	}
	der, err := x509.CreateCertificateRequest(rand.Reader, &x509.CertificateRequest{
		Subject: pkix.Name{CommonName: s.name}, DNSNames: s.dns, IPAddresses: s.ips}, key)
	if err != nil {
		return nil, fmt.Errorf("ask for an API certificate: %w", err)
	}
	r := &ServerRequest{CSR: pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE REQUEST", Bytes: der})}
	if ours {
		r.Before = encodeCert(k.server.Leaf.Raw)
	}
	return r, nil
}

// Hosts returns the names and addresses in the request.
func (r ServerRequest) Hosts() ([]string, error) {
	req, err := readCSR(r.CSR)
	if err != nil {
		return nil, err
	}
	return names(req.DNSNames, req.IPAddresses, nil), nil
}

// Certify signs a member's API certificate with a CA and its key (PEM). The certificate is valid only for
// servers, and carries no member ID.
func Certify(caPEM, keyPEM []byte, r ServerRequest, now time.Time) ([]byte, error) {
	a, err := readAuthority(caPEM, keyPEM)
	if err != nil {
		return nil, err
	}
	req, err := readCSR(r.CSR)
	if err != nil {
		return nil, err
	}
	var before *x509.Certificate
	if len(r.Before) > 0 {
		if before, err = ParseCertificate(r.Before); err != nil {
			return nil, fmt.Errorf("read the previous certificate: %w", err)
		}
		if err := before.CheckSignatureFrom(a.cert); err != nil {
			return nil, fmt.Errorf("read the previous certificate: %w", err)
		}
	}
	return a.issue(req.PublicKey, subject{name: req.Subject.CommonName, dns: req.DNSNames, ips: req.IPAddresses,
		usage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth}}, now, before)
}

// CAs returns the fingerprints of the API certificate's CA, and of the CAs that local clients trust.
func (k *Keys) CAs() (signed string, trusted []string) {
	k.mu.Lock()
	defer k.mu.Unlock()
	for _, ca := range k.cas {
		trusted = append(trusted, fingerprint(ca))
	}
	if k.server != nil && len(k.server.Certificate) > 1 { // its chain ends with the CA
		if ca, err := x509.ParseCertificate(k.server.Certificate[1]); err == nil {
			signed = fingerprint(ca)
		}
	}
	return signed, trusted
}

// Serve installs an API certificate and the CA that signed it (both PEM).
func (k *Keys) Serve(caPEM, certPEM []byte) error {
	k.mu.Lock()
	defer k.mu.Unlock()
	if err := durable.WriteBytes(k.path("server.pem"), 0o644, append(bytes.Clone(certPEM), caPEM...)); err != nil {
		return err
	}
	server, err := k.loadPair("server")
	if err == nil && server == nil {
		err = errors.New("the API's private key is missing")
	}
	if err != nil {
		return err
	}
	k.serve(server)
	return nil
}

// Client returns the TLS configuration for calling another member's API, trusting only the cluster's CAs.
func (k *Keys) Client() (*tls.Config, error) {
	t, err := k.trust()
	if err != nil {
		return nil, err
	}
	return &tls.Config{MinVersion: tls.VersionTLS13, RootCAs: t.roots, NextProtos: []string{ProtocolCluster, "http/1.1"}, Time: k.Clock.Now}, nil
}
