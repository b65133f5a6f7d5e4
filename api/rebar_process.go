package api

import (
	"bytes"
	"encoding/pem"
	"net/http"
)

// recentLog returns this member's most recent log lines.
func (a *API) recentLog(http.Header, *http.Request) (int, any, error) {
	return http.StatusOK, a.Tail.Lines(), nil
}

// rebarCertificate is Digital Rebar's format, which includes the private key. Key is always empty here.
type rebarCertificate struct{ Cert, Key []byte }

// getCertificate returns the API's server certificate.
func (a *API) getCertificate(http.Header, *http.Request) (int, any, error) {
	c, err := a.Process.Certificate()
	if err != nil {
		return 0, nil, err
	}
	var chain bytes.Buffer
	for _, one := range c.Certificate {
		if err := pem.Encode(&chain, &pem.Block{Type: "CERTIFICATE", Bytes: one}); err != nil {
			return 0, nil, err
		}
	}
	return http.StatusOK, rebarCertificate{Cert: chain.Bytes(), Key: []byte{}}, nil
}
