package client

import (
	"context"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"encoding/hex"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"time"

	"github.com/theseusd/theseus/internal/proxy"
)

// fetchChainTimeout is the timeout for fetching a member's certificate.
const fetchChainTimeout = 15 * time.Second

// ShownCA returns the CA certificate that the member at endpoint presents, or nil if the system's
// CAs already trust the member. The result is not authenticated: compare its [Fingerprint] with a
// known value before trusting it.
func ShownCA(ctx context.Context, endpoint string) (*x509.Certificate, error) {
	base, err := parseEndpoint(endpoint)
	if err != nil {
		return nil, err
	}
	chain, err := fetchChain(ctx, base)
	if err != nil {
		return nil, &Unreachable{Endpoint: base.String(), Err: proxy.Cause(err)}
	}
	between := x509.NewCertPool()
	for _, c := range chain[1:] {
		between.AddCert(c)
	}
	is := x509.VerifyOptions{DNSName: base.Hostname(), Intermediates: between}
	if _, err := chain[0].Verify(is); err == nil {
		return nil, nil
	}
	last := chain[len(chain)-1]
	if !last.IsCA {
		return nil, fmt.Errorf("%s presents a certificate without its issuing CA: pass the CA with --ca-cert", base)
	}
	is.Roots = x509.NewCertPool()
	is.Roots.AddCert(last)
	if _, err := chain[0].Verify(is); err != nil {
		return nil, fmt.Errorf("verify the certificate of %s: %w", base, err)
	}
	return last, nil
}

// fetchChain returns a member's certificate chain without verifying it. It sends only a health check,
// without credentials.
func fetchChain(ctx context.Context, base *url.URL) ([]*x509.Certificate, error) {
	c := newHTTPClient(&tls.Config{MinVersion: tls.VersionTLS12, InsecureSkipVerify: true})
	defer c.CloseIdleConnections()
	ctx, cancel := context.WithTimeout(ctx, fetchChainTimeout)
	defer cancel()
	r, err := http.NewRequestWithContext(ctx, http.MethodGet, base.JoinPath("/healthz").String(), nil)
	if err != nil {
		return nil, err
	}
	answer, err := c.Do(r)
	if err != nil {
		return nil, err
	}
	answer.Body.Close()
	if answer.TLS == nil || len(answer.TLS.PeerCertificates) == 0 {
		return nil, errors.New("the server presented no certificate")
	}
	return answer.TLS.PeerCertificates, nil
}

// Fingerprint returns the SHA-256 of a certificate, in hex.
func Fingerprint(c *x509.Certificate) string {
	sum := sha256.Sum256(c.Raw)
	return hex.EncodeToString(sum[:])
}
