package main

import (
	"crypto/tls"
	"time"

	"github.com/theseusd/theseus/cluster/pki"
	"github.com/theseusd/theseus/internal/graceful"
	"github.com/theseusd/theseus/internal/logtail"
	"github.com/theseusd/theseus/store"
)

// vitals are what this process knows of itself, for its metrics.
type vitals struct {
	server *graceful.Server
	stderr *logQueue
	keys   *pki.Keys
	cert   *apiCertificate
	dir    string // of the data
	log    *logtail.Tail
	host   string // by which clients know this member
}

func (v vitals) Log() []logtail.Line { return v.log.Lines() }

// Certificate is what a client is shown that knows this member by its own address.
func (v vitals) Certificate() (*tls.Certificate, error) {
	return v.cert.Choose(&tls.ClientHelloInfo{ServerName: v.host}) // without a connection: there is a certificate by now
}

func (v vitals) Connections() int { return v.server.Connections() }

func (v vitals) LostLines() int64 { return v.stderr.Lost() }

func (v vitals) Size() (store.Size, error) { return store.SizeOf(v.dir) }

// Certificates are when they expire: ca, member, api, and api-cert, the operator's own.
func (v vitals) Certificates() map[string]time.Time {
	ends := v.keys.Ends()
	if at, some := v.cert.Ends(); some {
		ends["api-cert"] = at
	}
	return ends
}
