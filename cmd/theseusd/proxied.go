package main

import (
	"net/http"

	"github.com/theseusd/theseus/internal/graceful"
	"github.com/theseusd/theseus/internal/proxy"
)

// proxied replaces a trusted proxy's address with the client's, for login limits and the audit trail.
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
