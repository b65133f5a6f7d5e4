package etcd

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strings"

	"github.com/theseusd/theseus/host/recipe/driver"
	"github.com/theseusd/theseus/model/manifest"
)

// checkKey is the key that the client checks name. They never create it.
const checkKey = "theseus-check"

// clients tries each client URL. The probe uses only the first, and takes a denial for an answer.
func clients(ctx context.Context, in *driver.Instance) (attempts []driver.Attempt, err error) {
	own, self, err := connect(ctx, in)
	if err != nil || self.learning { // a learner serves no clients
		return nil, err
	}
	option, err := readOptions(in, in.Process())
	if err != nil {
		return nil, err
	}
	login := in.ClientLogin(driver.Login{User: own.user, Password: own.password})
	for listen := range strings.SplitSeq(option("listen-client-urls").Value+","+own.url, ",") {
		u, err := url.Parse(strings.TrimSpace(listen))
		if err != nil || !strings.HasPrefix(u.Scheme, "http") {
			continue
		}
		attempts = append(attempts, driver.AtListener(u.Hostname(), u.Port(), func(address string) []driver.Attempt {
			s := own.settings
			s.url = u.Scheme + "://" + address
			s.user, s.password = login.User, login.Password
			return s.attempts(in)
		})...)
	}
	return attempts, nil
}

func (s settings) attempts(in *driver.Instance) []driver.Attempt {
	c, err := newClient(in, s)
	if err != nil {
		return []driver.Attempt{driver.Untried("a request", s.url, err.Error())}
	}
	stranger := *c // it gets no token
	return []driver.Attempt{
		driver.Try("a request", s.url, func(ctx context.Context) error { return stranger.healthy(ctx, status{hasLeader: true}) }),
		driver.Try("the JSON gateway", s.url, stranger.askGateway).AsOptional(),
		driver.TryLogin(manifest.Login, s.url, c.tryLogin),
		driver.TryLogin("a read", s.url, c.tryRead).AsOptional(), // a user's role need not cover checkKey
		driver.TryLogin("an empty write", s.url, c.tryWrite).AsOptional(),
	}
}

// tryLogin passes if etcd needs no password, or accepts the client's.
func (c *client) tryLogin(ctx context.Context) error {
	if c.token != "" {
		return nil
	}
	_, err := c.call(ctx, "KV/Range", message{}.withText(1, checkKey))
	if !denied(err) {
		return err
	}
	if c.user == "" {
		return driver.Unreached(fmt.Errorf("%w: %s", err, c.in.LoginRemedy()))
	}
	answer, err := c.call(ctx, "Auth/Authenticate", message{}.withText(1, c.user).withText(2, c.password))
	const invalidArgument = "3"
	if r, ok := errors.AsType[refusal](err); ok && r.code == invalidArgument {
		return driver.Refused(err)
	}
	c.token = string(answer.message(2))
	return err
}

func (c *client) tryRead(ctx context.Context) error {
	return c.tryCall(ctx, "KV/Range", message{}.withText(1, checkKey))
}

// tryWrite sends a transaction through Raft whose condition, a version below zero, never holds.
func (c *client) tryWrite(ctx context.Context) error {
	const less = 2
	condition := message{}.withNumber(1, less).withText(3, checkKey).withNumber(4, 0)
	put := message{}.withText(2, string(message{}.withText(1, checkKey)))
	return driver.Unreached(c.tryCall(ctx, "KV/Txn", message{}.withText(1, string(condition)).withText(2, string(put))))
}

func (c *client) tryCall(ctx context.Context, method string, request message) error {
	if err := c.tryLogin(ctx); err != nil {
		return err
	}
	_, err := c.call(ctx, method, request)
	if denied(err) {
		return driver.Unreached(err)
	}
	return err
}

// askGateway asks for the status in JSON, which is how Patroni talks to etcd.
func (c *client) askGateway(ctx context.Context) error {
	r, err := http.NewRequestWithContext(ctx, http.MethodPost, c.url+"/v3/maintenance/status", strings.NewReader("{}"))
	if err != nil {
		return err
	}
	config, err := c.tls.Config(r.URL.Hostname())
	if err != nil {
		return err
	}
	answer, err := (&http.Transport{TLSClientConfig: config, DisableKeepAlives: true}).RoundTrip(r)
	if err != nil {
		return err
	}
	defer answer.Body.Close()
	if answer.StatusCode == http.StatusNotFound || answer.StatusCode > http.StatusInternalServerError { // others may be a denial
		return fmt.Errorf("the answer is %s", answer.Status)
	}
	return nil
}

// isFull recognizes the answers "too many requests" and "database space exceeded".
func isFull(err error) bool {
	const resourceExhausted = "8"
	r, answered := errors.AsType[refusal](err)
	return answered && r.code == resourceExhausted
}
