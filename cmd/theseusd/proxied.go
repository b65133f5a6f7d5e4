package main

import (
	"net/http"

	"github.com/theseusd/theseus/internal/graceful"
	"github.com/theseusd/theseus/internal/proxy"
)

// proxied gives the API the address of the client in place of a trusted proxy's, so that
// failed logins and the audit trail are by client.
type proxied struct {
	graceful.Handler
	proxies proxy.Trusted
}

func (p proxied) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if len(p.proxies) > 0 {
		forwarded := *r
		forwarded.RemoteAddr = p.proxies.Client(r)
		r = &forwarded
	}
	p.Handler.ServeHTTP(w, r)
}
