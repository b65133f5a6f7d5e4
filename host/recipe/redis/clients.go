package redis

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"strings"

	redigo "github.com/gomodule/redigo/redis"

	"github.com/theseusd/theseus/host/recipe/driver"
	"github.com/theseusd/theseus/model/manifest"
)

// request is a command that a client check sends.
type request struct {
	step  string
	words []string
	// optional is set if a user's ACL may well forbid it.
	optional bool
}

// clients reads a key that does not exist. On a primary it also overwrites that key only if it exists, which changes nothing.
func clients(ctx context.Context, in *driver.Instance) ([]driver.Attempt, error) {
	s, err := serverKind.connect(ctx, in)
	if err != nil {
		return nil, err
	}
	key := "theseus-check:" + rand.Text()
	requests := []request{{step: manifest.Login, words: []string{"ping"}}, {step: "a read", words: []string{"get", key}}}
	if s.state.leads() {
		requests = append(requests, request{step: "an empty write", words: []string{"set", key, "", "xx"}, optional: true})
	}
	return serverKind.attempts(s, requests), nil
}

// sentinelClients asks for the primary of the first group, as a client does before it connects.
func sentinelClients(ctx context.Context, in *driver.Instance) ([]driver.Attempt, error) {
	s, err := sentinelKind.connect(ctx, in)
	if err != nil {
		return nil, err
	}
	group, _, _ := strings.Cut(s.config.get("sentinel monitor").Value, " ")
	words := []string{"sentinel", "get-master-addr-by-name", cmp.Or(in.Getenv("MASTER_NAME"), group)}
	return sentinelKind.attempts(s, []request{{step: "the question for the primary", words: words}}), nil
}

// attempts sends the requests to each listener. The probe uses only one.
func (k kind) attempts(s *server, requests []request) []driver.Attempt {
	login := s.in.ClientLogin(driver.Login{User: s.user, Password: s.password})
	at := func(network, address string, secure bool) (all []driver.Attempt) {
		e := s.endpoint
		e.network, e.address, e.secure = network, address, secure
		e.user, e.password = login.User, login.Password
		c := newClient(e, s.limit)
		for _, r := range requests {
			a := driver.TryLogin(r.step, address, func(ctx context.Context) error { return c.try(ctx, r) })
			a.Optional = r.optional || len(all) > 0 && address != s.address
			all = append(all, a)
		}
		return all
	}
	all := at(s.network, s.address, s.secure)
	if s.in.Getenv(k.port) != "" { // the configuration may be another instance's
		return all
	}
	if socket := s.config.getPath("unixsocket").Value; socket != "" {
		all = append(all, at("unix", socket, false)...)
	}
	tlsPort := cmp.Or(s.config.get("tls-port").Value, "0")
	for _, port := range []string{cmp.Or(s.config.get("port").Value, k.defaultPort), tlsPort} {
		if port == "0" {
			continue
		}
		atPort := func(address string) []driver.Attempt { return at("tcp", address, port == tlsPort) }
		for bind := range strings.FieldsSeq(cmp.Or(s.config.get("bind").Value, "*")) {
			host, mayBeMissing := strings.CutPrefix(bind, "-")
			for _, a := range driver.AtListener(host, port, atPort) {
				a.Optional = a.Optional || mayBeMissing
				all = append(all, a)
			}
		}
	}
	return all
}

func (c *client) try(ctx context.Context, r request) error {
	err := c.do(ctx, r.words...).Err()
	switch {
	case errors.Is(err, redigo.ErrNil) && r.words[0] != "sentinel":
		return nil
	case hasCode(err, "NOAUTH"), hasCode(err, "WRONGPASS"), isRefusal(err) && strings.Contains(err.Error(), "unauthenticated"):
		return driver.Refused(err)
	case r.optional, hasCode(err, "NOPERM"): // a write also depends on the replicas and on the memory
		return driver.Unreached(err)
	}
	return err
}

// isFull recognizes the answers of a server at maxclients, and at maxmemory.
func isFull(err error) bool {
	return hasCode(err, "ERR max number of clients") || hasCode(err, "OOM")
}
