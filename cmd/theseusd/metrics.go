package main

import (
	"crypto/tls"
	"time"

	"github.com/theseusd/theseus/cluster/pki"
	"github.com/theseusd/theseus/internal/graceful"
	"github.com/theseusd/theseus/store"
	"github.com/theseusd/theseus/store/logtail"
)

// metricsSource supplies this process's state to the metrics.
type metricsSource struct {
	server *graceful.Server
	stderr *logQueue
	keys   *pki.Keys
	cert   *apiCertificate
	dir    string // the data directory
	log    *logtail.Tail
	host   string // the host that clients connect to
}

func (v metricsSource) Log() []logtail.Line { return v.log.Lines() }

// Certificate returns the certificate served to clients that use this member's own address.
func (v metricsSource) Certificate() (*tls.Certificate, error) {
	return v.cert.Choose(&tls.ClientHelloInfo{ServerName: v.host}) // Choose does not block here, since a certificate exists by now
}

func (v metricsSource) Connections() int { return v.server.Connections() }

func (v metricsSource) LostLines() int64 { return v.stderr.Lost() }

func (v metricsSource) Size() (store.Size, error) { return store.SizeOf(v.dir) }

// Certificates returns the expiry times of ca, member, api and the operator's api-cert.
func (v metricsSource) Certificates() map[string]time.Time {
	ends := v.keys.Ends()
	if at, some := v.cert.Ends(); some {
		ends["api-cert"] = at
	}
	return ends
}
