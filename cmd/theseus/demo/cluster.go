package demo

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/theseusd/theseus/client"
	"github.com/theseusd/theseus/internal/os/sleep"
	"github.com/theseusd/theseus/model"
)

const (
	startLimit   = 5 * time.Minute  // time for each member to become ready
	requestLimit = 10 * time.Second // time for one request during that wait
	lookEvery    = 20 * time.Millisecond
)

// cluster holds the three demo members and the operator's login.
type cluster struct {
	members  []*member
	password string
	token    string
	trust    *tls.Config
	api      *client.Client
}

// start creates a cluster in dir: it bootstraps the first member, and the others join it.
func start(ctx context.Context, dir string, r releaseOf) (c *cluster, err error) {
	c = &cluster{}
	for _, name := range []string{"n1", "n2", "n3"} {
		m, err := install(dir, name, r.daemon)
		if err != nil {
			return nil, err
		}
		c.members = append(c.members, m)
	}
	if err := c.bootstrap(ctx, r.key); err != nil {
		return nil, err
	}
	var invitation struct{ Token string }
	if _, err := c.api.Write(ctx, "POST", "system/consensus/tokens", map[string]any{}, &invitation); err != nil {
		return nil, fmt.Errorf("create a join token: %w", err)
	}
	secret := filepath.Join(dir, "join-token")
	if err := os.WriteFile(secret, []byte(invitation.Token), 0o600); err != nil {
		return nil, err
	}
	var joining errgroup.Group
	for _, m := range c.members[1:] {
		joining.Go(func() error {
			if err := m.start(r.key, "--join", c.members[0].endpoint(), "--join-token-file", secret); err != nil {
				return err
			}
			return c.ready(ctx, m)
		})
	}
	if err := joining.Wait(); err != nil {
		return nil, err
	}
	return c, c.awaitVoters(ctx)
}

// bootstrap starts the first member and logs in.
func (c *cluster) bootstrap(ctx context.Context, key string) error {
	first := c.members[0]
	if err := first.start(key); err != nil {
		return err
	}
	if err := c.ready(ctx, first); err != nil {
		return err
	}
	password, err := os.ReadFile(first.data("admin-password"))
	if err != nil {
		return err
	}
	c.password = strings.TrimSpace(string(password))
	ca, err := os.ReadFile(first.data("tls/ca.pem"))
	if err != nil {
		return err
	}
	if c.api, err = client.New(client.Config{Endpoint: first.endpoint(), CA: ca, User: "admin", Password: c.password}); err != nil {
		return err
	}
	var login struct{ Token string }
	if _, err := c.api.Read(ctx, "users/admin/token?ttl=86400", nil, &login); err != nil {
		return fmt.Errorf("log in: %w", err)
	}
	c.token = login.Token
	return nil
}

// ready waits until a member serves.
func (c *cluster) ready(ctx context.Context, m *member) error {
	return pollUntil(ctx, m.name+" to be ready; the end of its log: ", m.lastLine, func() error {
		if c.trust == nil {
			ca, err := os.ReadFile(m.data("tls/ca.pem"))
			if err != nil {
				return err
			}
			pool := x509.NewCertPool()
			pool.AppendCertsFromPEM(ca)
			c.trust = &tls.Config{RootCAs: pool}
		}
		return getOK(&http.Transport{TLSClientConfig: c.trust, DisableKeepAlives: true}, m.endpoint()+"/readyz")
	})
}

// getOK returns an error unless url answers 200 within requestLimit.
func getOK(transport *http.Transport, url string) error {
	answer, err := (&http.Client{Transport: transport, Timeout: requestLimit}).Get(url)
	if err != nil {
		return err
	}
	defer answer.Body.Close()
	if answer.StatusCode != http.StatusOK {
		return errors.New(answer.Status)
	}
	return nil
}

// awaitVoters waits until every member has a vote, because an upgrade needs a quorum while one member
// restarts.
func (c *cluster) awaitVoters(ctx context.Context) error {
	return pollUntil(ctx, "every member to have a vote", nil, func() error {
		var peers []model.Peer
		if _, err := c.api.Read(ctx, "system/consensus/peers", nil, &peers); err != nil {
			return err
		}
		for _, p := range peers {
			if !p.Voter {
				return fmt.Errorf("%s is not a voter", p.Name)
			}
		}
		return nil
	})
}

// pollUntil polls look until it succeeds.
func pollUntil(ctx context.Context, what string, detail func() string, look func() error) error {
	ctx, cancel := context.WithTimeout(ctx, startLimit)
	defer cancel()
	var last error
	for {
		err := look()
		if err == nil {
			return nil
		}
		if last == nil || ctx.Err() == nil { // keep the last error from before the timeout
			last = err
		}
		if !sleep.For(ctx, lookEvery) {
			if detail != nil {
				what += detail()
			}
			return fmt.Errorf("wait for %s: %w", what, errors.Join(context.Cause(ctx), last))
		}
	}
}
