package nginx

import (
	"context"
	"errors"
	"net/http"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/theseusd/theseus/host/recipe/driver"
)

// clients asks each server at each of its listeners. The probe asks only one, mostly for a page that nginx answers by itself.
func clients(ctx context.Context, in *driver.Instance) ([]driver.Attempt, error) {
	s, err := find(ctx, in)
	if err != nil {
		return nil, err
	}
	attempts := in.ClientURLs()
	for _, at := range s.config.sites() {
		attempts = append(attempts, at.attempts(in)...)
	}
	if _, err := os.Stat(s.drainFile()); err == nil {
		for i := range attempts {
			attempts[i] = whileDrained(attempts[i])
		}
	}
	return driver.WithCrash(attempts, lastRespawn(s.workers(), time.Now())), nil
}

// whileDrained takes the status 503 for an effect of the drain file, which any location may test.
func whileDrained(a driver.Attempt) driver.Attempt {
	try := a.Try
	if try == nil {
		return a
	}
	a.Try = func(ctx context.Context) error {
		err := try(ctx)
		if driver.StatusOf(err) == http.StatusServiceUnavailable {
			return driver.Inconclusive(errors.New("nginx is drained"))
		}
		return err
	}
	return a
}

func (s site) attempts(in *driver.Instance) (all []driver.Attempt) {
	has := func(option string) bool { return slices.Contains(s.options, option) }
	if s.kind != "http" {
		return []driver.Attempt{in.TryConnection(s.address)}
	}
	page := driver.Page{Scheme: "http", Address: s.address, Name: s.name, Proxied: has("proxy_protocol")}
	if has("ssl") {
		page.Scheme = "https"
	}
	page.HTTP2 = has("http2") && !has("ssl") // such a listener speaks nothing else
	for _, path := range append([]string{"/"}, passingPaths(s.server)...) {
		page.Path = path
		all = append(all, page.Attempts()...)
	}
	if has("http2") || s.server.first("http2").Value == "on" {
		page.Path = "/"
		page.HTTP2 = true
		all = append(all, page.Attempts()...)
	}
	return all
}

// passingPaths returns one prefix for each back end of a server. It leaves exact locations out, because they often name an action.
func passingPaths(server block) (paths []string) {
	seen := map[string]bool{}
	for _, l := range server.find("location") {
		path := strings.TrimPrefix(strings.Join(l.args, " "), "^~ ")
		if !strings.HasPrefix(path, "/") || strings.Contains(path, " ") || len(l.block.find("internal")) > 0 {
			continue
		}
		for _, name := range []string{"proxy_pass", "fastcgi_pass", "uwsgi_pass", "scgi_pass"} {
			if backEnd := l.block.first(name).Value; backEnd != "" && !seen[backEnd] {
				seen[backEnd] = true
				paths = append(paths, path)
			}
		}
	}
	return paths
}
