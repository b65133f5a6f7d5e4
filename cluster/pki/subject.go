package pki

import (
	"crypto/ecdsa"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"errors"
	"fmt"
	"net"
	"net/url"
	"slices"
	"strings"
)

// subject holds the names and key usages of a certificate.
type subject struct {
	name  string
	dns   []string
	ips   []net.IP
	uris  []*url.URL
	usage []x509.ExtKeyUsage
}

// memberSubject returns the subject for the member port: the member ID as a URI, for server and client use.
// It has no host names, so it cannot impersonate an API server.
func memberSubject(id string) subject {
	return subject{name: id, uris: []*url.URL{memberURI(id)}, usage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth}}
}

// serverSubject returns the subject for the API. It lacks the client authentication key usage, so the
// certificate cannot authenticate on the member port.
func serverSubject(name string, hosts []string) subject {
	s := subject{name: name, usage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth}}
	seen := map[string]bool{"": true}
	for _, h := range hosts {
		if seen[h] {
			continue
		}
		seen[h] = true
		if ip := net.ParseIP(h); ip != nil {
			s.ips = append(s.ips, ip)
		} else {
			s.dns = append(s.dns, h)
		}
	}
	return s
}

const uriPrefix = "member:"

func memberURI(id string) *url.URL { return &url.URL{Scheme: "theseus", Opaque: uriPrefix + id} }

// memberID returns the member ID in a certificate.
func memberID(c *x509.Certificate) (string, error) {
	for _, u := range c.URIs {
		if id, ok := strings.CutPrefix(u.Opaque, uriPrefix); ok && u.Scheme == "theseus" && id != "" {
			return id, nil
		}
	}
	return "", errors.New("the certificate has no member ID")
}

// fits reports whether a certificate has exactly the names in s.
func (s subject) fits(c *x509.Certificate) bool {
	return slices.Equal(names(c.DNSNames, c.IPAddresses, c.URIs), names(s.dns, s.ips, s.uris))
}

func names(dns []string, ips []net.IP, uris []*url.URL) []string {
	all := slices.Clone(dns)
	for _, ip := range ips {
		all = append(all, ip.String())
	}
	for _, u := range uris {
		all = append(all, u.String())
	}
	slices.Sort(all)
	return all
}

// request returns a PEM certificate request for a member.
func request(key *ecdsa.PrivateKey, s subject) ([]byte, error) {
	der, err := x509.CreateCertificateRequest(rand.Reader, &x509.CertificateRequest{
		Subject: pkix.Name{CommonName: s.name}}, key)
	if err != nil {
		return nil, fmt.Errorf("make a certificate request: %w", err)
	}
	return pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE REQUEST", Bytes: der}), nil
}

// Request holds the public key from a certificate request.
type Request struct {
	Public any    // the key to certify; the requester has proved that it holds the private key
	Key    string // the same key, encoded as in the records
}

// ReadRequest reads a certificate request (PEM).
func ReadRequest(raw []byte) (Request, error) {
	r, err := readCSR(raw)
	if err != nil {
		return Request{}, err
	}
	return Request{Public: r.PublicKey, Key: publicKey(r.RawSubjectPublicKeyInfo)}, nil
}

func readCSR(raw []byte) (*x509.CertificateRequest, error) {
	block, _ := pem.Decode(raw)
	if block == nil || block.Type != "CERTIFICATE REQUEST" {
		return nil, errors.New("no PEM certificate request found")
	}
	r, err := x509.ParseCertificateRequest(block.Bytes)
	if err != nil {
		return nil, err
	}
	return r, r.CheckSignature()
}
