package pki

import (
	"bytes"
	"crypto"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/sha256"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/hex"
	"encoding/pem"
	"errors"
	"fmt"
	"math/big"
	"net/url"
	"time"
)

// NewCA creates a cluster's CA, and returns its certificate and key as PEM.
func NewCA(clusterID string) (certPEM, keyPEM []byte, err error) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return nil, nil, fmt.Errorf("make the cluster's CA key: %w", err)
	}
	from, to := caValidity(time.Now())
	template := &x509.Certificate{
		SerialNumber:          serial(),
		Subject:               pkix.Name{CommonName: "Theseus cluster " + clusterID},
		NotBefore:             from,
		NotAfter:              to,
		KeyUsage:              x509.KeyUsageCertSign | x509.KeyUsageCRLSign,
		BasicConstraintsValid: true,
		IsCA:                  true,
		MaxPathLenZero:        true,
	}
	der, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	if err != nil {
		return nil, nil, fmt.Errorf("make the cluster's CA: %w", err)
	}
	keyPEM, err = encodeKey(key)
	return encodeCert(der), keyPEM, err
}

// Fingerprint returns the hex SHA-256 of a PEM certificate's DER bytes.
func Fingerprint(certPEM []byte) (string, error) {
	cert, err := ParseCertificate(certPEM)
	if err != nil {
		return "", err
	}
	return fingerprint(cert), nil
}

// Fingerprints returns the fingerprint of each certificate in a PEM bundle.
func Fingerprints(certPEMs []byte) (all []string, err error) {
	certs, err := parseAll(certPEMs)
	for _, c := range certs {
		all = append(all, fingerprint(c))
	}
	return all, err
}

func fingerprint(c *x509.Certificate) string {
	sum := sha256.Sum256(c.Raw)
	return hex.EncodeToString(sum[:])
}

// authority signs certificates.
type authority struct {
	cert *x509.Certificate
	key  *ecdsa.PrivateKey
}

func readAuthority(certPEM, keyPEM []byte) (authority, error) {
	cert, err := ParseCertificate(certPEM)
	if err != nil {
		return authority{}, fmt.Errorf("read the cluster's CA: %w", err)
	}
	key, err := decodeKey(keyPEM)
	if err != nil {
		return authority{}, fmt.Errorf("read the cluster's CA key: %w", err)
	}
	return authority{cert: cert, key: key}, nil
}

// issue signs a certificate for a public key. before is the certificate that it replaces, or nil.
func (a authority) issue(public any, s subject, now time.Time, before *x509.Certificate) ([]byte, error) {
	from, to := validity(now, before)
	template := &x509.Certificate{
		SerialNumber: serial(),
		Subject:      pkix.Name{CommonName: s.name},
		NotBefore:    from,
		NotAfter:     to,
		KeyUsage:     x509.KeyUsageDigitalSignature,
		ExtKeyUsage:  s.usage,
		DNSNames:     s.dns,
		IPAddresses:  s.ips,
		URIs:         s.uris,
	}
	der, err := x509.CreateCertificate(rand.Reader, template, a.cert, public, a.key)
	if err != nil {
		return nil, fmt.Errorf("issue a certificate for %s: %w", s.name, err)
	}
	return encodeCert(der), nil
}

// IssueMember signs a certificate for a member's public key, with the cluster's CA and its key (PEM).
func IssueMember(caPEM, keyPEM []byte, id string, public any) ([]byte, error) {
	a, err := readAuthority(caPEM, keyPEM)
	if err != nil {
		return nil, err
	}
	return a.issue(public, memberSubject(id), time.Now(), nil)
}

func serial() *big.Int {
	var b [16]byte
	rand.Read(b[:])
	b[0] &= 0x7f
	return new(big.Int).SetBytes(b[:])
}

func encodeCert(der []byte) []byte {
	return pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der})
}

// ParseCertificate reads a certificate (PEM).
func ParseCertificate(raw []byte) (*x509.Certificate, error) {
	block, _ := pem.Decode(raw)
	if block == nil || block.Type != "CERTIFICATE" {
		return nil, errors.New("no PEM certificate found")
	}
	return x509.ParseCertificate(block.Bytes)
}

// parseAll parses a PEM bundle of at least one certificate.
func parseAll(raw []byte) (all []*x509.Certificate, err error) {
	for {
		cert, err := ParseCertificate(raw)
		if err != nil {
			return nil, err
		}
		all = append(all, cert)
		if _, raw = pem.Decode(raw); len(bytes.TrimSpace(raw)) == 0 {
			return all, nil
		}
	}
}

func encodeKey(key *ecdsa.PrivateKey) ([]byte, error) {
	der, err := x509.MarshalPKCS8PrivateKey(key)
	if err != nil {
		return nil, fmt.Errorf("encode a key: %w", err)
	}
	return pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: der}), nil
}

func decodeKey(raw []byte) (*ecdsa.PrivateKey, error) {
	block, _ := pem.Decode(raw)
	if block == nil {
		return nil, errors.New("no PEM key found")
	}
	key, err := x509.ParsePKCS8PrivateKey(block.Bytes)
	if err != nil {
		return nil, err
	}
	ec, ok := key.(*ecdsa.PrivateKey)
	if !ok {
		return nil, fmt.Errorf("got a %T, not an ECDSA key", key)
	}
	return ec, nil
}

// Purposed creates a key with a certificate from a CA (PEM) that names a single purpose, given as a URI.
// Anyone with the CA certificate can verify the key's signatures. The key is not stored. The chain starts
// with the key's certificate.
func Purposed(caPEM, keyPEM []byte, purpose string, now time.Time) (key crypto.Signer, chain []*x509.Certificate, err error) {
	a, err := readAuthority(caPEM, keyPEM)
	if err != nil {
		return nil, nil, err
	}
	made, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return nil, nil, fmt.Errorf("make a key for %s: %w", purpose, err)
	}
	as, err := url.Parse(purpose)
	if err != nil {
		return nil, nil, fmt.Errorf("make a key for %s: %w", purpose, err)
	}
	raw, err := a.issue(made.Public(), subject{name: purpose, uris: []*url.URL{as}}, now, nil)
	if err != nil {
		return nil, nil, err
	}
	cert, err := ParseCertificate(raw)
	return made, []*x509.Certificate{cert}, err
}
