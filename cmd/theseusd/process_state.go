package main

import (
	"crypto/tls"
	"time"

	"github.com/theseusd/theseus/store"
)

// This file supplies this process's state to the API and its metrics.

// Certificate returns the certificate served to clients that use this member's own address.
func (d *daemon) Certificate() (*tls.Certificate, error) {
	return d.cert.Choose(&tls.ClientHelloInfo{ServerName: d.conf.Advertise}) // Choose does not block here, since a certificate exists by now
}

func (d *daemon) Connections() int { return d.server.Connections() }

func (d *daemon) LostLines() int64 { return d.stderr.Lost() }

func (d *daemon) Size() (store.Size, error) { return store.SizeOf(d.conf.DataDir) }

// Certificates returns the expiry times of ca, member, api and the operator's api-cert.
func (d *daemon) Certificates() map[string]time.Time {
	ends := d.keys.Ends()
	if at, some := d.cert.Ends(); some {
		ends["api-cert"] = at
	}
	return ends
}
