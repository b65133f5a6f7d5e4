package api

import (
	"bytes"
	"crypto/tls"
	"encoding/pem"
	"net/http"

	"github.com/theseusd/theseus/api/rest"
	"github.com/theseusd/theseus/store/logtail"
)

// RebarProcess gives access to this member's log and certificate.
type RebarProcess interface {
	// Log returns the most recent log lines, oldest first.
	Log() []logtail.Line
	// Certificate returns the API's server certificate.
	Certificate() (*tls.Certificate, error)
}

// RebarConfig holds the routes' dependencies.
type RebarConfig struct {
	Kinds   []rest.ListKind // the object types that exist
	Runner  ActionRunner
	Process RebarProcess
}

// RebarRoutes serves Digital Rebar's clients.
type RebarRoutes struct{ RebarConfig }

// Logs returns this member's most recent log lines.
func (a *RebarRoutes) Logs(http.Header, *http.Request) (int, any, error) {
	return http.StatusOK, a.Process.Log(), nil
}

// certificate is Digital Rebar's format, which includes the private key. Key is always empty here.
type certificate struct{ Cert, Key []byte }

// Certificate returns the API's server certificate.
func (a *RebarRoutes) Certificate(http.Header, *http.Request) (int, any, error) {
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
	return http.StatusOK, certificate{Cert: chain.Bytes(), Key: []byte{}}, nil
}
