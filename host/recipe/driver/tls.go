package driver

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"os"
)

// TLSFiles names the PEM files of a client. Each may be "".
type TLSFiles struct {
	CA        string // the system's authorities count too
	Cert, Key string // the client's own
	// Server is the certificate of this host's instance. A server that presents it is trusted at any address,
	// because a listener such as 127.0.0.1 is often not among its names.
	Server string
	// AnyName trusts a certificate that CA has signed at any address, for a service whose instances do the same.
	AnyName bool
}

// Config returns the settings for a connection to host.
func (f TLSFiles) Config(host string) (*tls.Config, error) {
	config := &tls.Config{ServerName: host, InsecureSkipVerify: true} // VerifyConnection verifies
	if f.Cert != "" {
		pair, err := tls.LoadX509KeyPair(f.Cert, f.Key)
		if err != nil {
			return nil, fmt.Errorf("read the client certificate: %w", err)
		}
		config.GetClientCertificate = func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return &pair, nil }
	}
	var roots *x509.CertPool
	if f.CA != "" {
		text, err := os.ReadFile(f.CA)
		if err != nil {
			return nil, fmt.Errorf("read the CA: %w", err)
		}
		if roots = x509.NewCertPool(); !roots.AppendCertsFromPEM(text) {
			return nil, fmt.Errorf("read the CA: %s has no certificate in PEM format", f.CA)
		}
	}
	config.VerifyConnection = func(s tls.ConnectionState) error {
		leaf := s.PeerCertificates[0]
		if own, err := ReadCertificate(f.Server); err == nil && bytes.Equal(own.Raw, leaf.Raw) {
			return nil
		}
		options := x509.VerifyOptions{DNSName: host, Roots: roots, Intermediates: x509.NewCertPool()}
		for _, c := range s.PeerCertificates[1:] {
			options.Intermediates.AddCert(c)
		}
		if f.AnyName && roots != nil {
			options.DNSName = ""
		}
		_, err := leaf.Verify(options)
		if roots != nil && errors.As(err, new(x509.UnknownAuthorityError)) {
			options.Roots, options.DNSName = nil, host
			_, err = leaf.Verify(options)
		}
		return err
	}
	return config, nil
}

// ReadCertificate returns the first certificate of a PEM file.
func ReadCertificate(file string) (*x509.Certificate, error) {
	text, err := os.ReadFile(file)
	if err != nil {
		return nil, err
	}
	for block, rest := pem.Decode(text); block != nil; block, rest = pem.Decode(rest) {
		if block.Type == "CERTIFICATE" {
			return x509.ParseCertificate(block.Bytes)
		}
	}
	return nil, fmt.Errorf("%s has no certificate in PEM format", file)
}

// SuitsClient reports whether a file holds a certificate that a client may present.
func SuitsClient(file string) bool {
	c, err := ReadCertificate(file)
	if err != nil {
		return false
	}
	for _, usage := range c.ExtKeyUsage {
		if usage == x509.ExtKeyUsageClientAuth || usage == x509.ExtKeyUsageAny {
			return true
		}
	}
	return len(c.ExtKeyUsage) == 0
}
