package client

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"strings"
	"sync/atomic"
	"time"
)

// Config holds a client's endpoints and credentials. Only Endpoint is required.
type Config struct {
	Endpoint string   // https://host:port of any member
	Others   []string // further endpoints, tried when Endpoint does not answer
	Token    string   // bearer token; takes precedence over User and Password
	User     string
	Password string
	CA       []byte        // PEM certificates to trust; default: the system's
	Insecure bool          // skip certificate verification
	Patience time.Duration // how long to retry unanswered reads; default: no retry
}

// Client is a connection to a cluster. It is safe for concurrent use.
type Client struct {
	base      *url.URL
	authorize func(*http.Request)
	http      *http.Client
	retryFor  time.Duration
	others    []*Client
	from      *atomic.Int32 // endpoint to try first: 0 is c, n is others[n-1]

	warn       func(string)            // see WithWarnings
	upgrade    string                  // see ForUpgrade
	implied    bool                    // upgrade comes from Pinned, and not from the caller
	run        string                  // see ForRun
	confirmed  string                  // see Confirming
	lastStaged *atomic.Pointer[string] // the package staged last, which Start applies to; cleared once it is started or unstaged
}

// New returns a client. It validates the configuration but sends no request.
func New(c Config) (*Client, error) {
	base, err := parseEndpoint(c.Endpoint)
	if err != nil {
		return nil, err
	}
	trust, err := trust(c)
	if err != nil {
		return nil, err
	}
	made := &Client{base: base, authorize: authorization(c), http: newHTTPClient(trust), retryFor: c.Patience, from: new(atomic.Int32), lastStaged: new(atomic.Pointer[string])}
	for _, endpoint := range c.Others {
		other, err := made.at(endpoint)
		if err != nil {
			return nil, err
		}
		made.others = append(made.others, other)
	}
	return made, nil
}

// Close closes idle connections. The client remains usable.
func (c *Client) Close() { c.http.CloseIdleConnections() }

// Endpoint returns the URL of the client's primary member.
func (c *Client) Endpoint() string { return c.base.String() }

// at returns a copy of the client for another member of the same cluster.
func (c *Client) at(endpoint string) (*Client, error) {
	base, err := parseEndpoint(endpoint)
	if err != nil {
		return nil, err
	}
	other := *c
	other.base, other.others, other.from = base, nil, new(atomic.Int32)
	return &other, nil
}

// parseEndpoint accepts only https, so that credentials are never sent in clear text.
func parseEndpoint(s string) (*url.URL, error) {
	u, err := url.Parse(strings.TrimRight(s, "/"))
	if err != nil || u.Scheme != "https" || u.Host == "" || u.Path != "" || u.RawQuery != "" || u.User != nil {
		return nil, fmt.Errorf("endpoint %q: expected https://host:port%s", withoutLogin(s), credentialsHint(s))
	}
	return u, nil
}

// withoutLogin strips credentials from a possibly malformed URL.
func withoutLogin(s string) string {
	begin := 0
	if i := strings.Index(s, "://"); i >= 0 {
		begin = i + len("://")
	}
	return s[:begin] + s[max(begin, strings.LastIndex(s, "@")+1):]
}

func credentialsHint(s string) string {
	if strings.Contains(s, "@") {
		return ", without credentials in the URL"
	}
	return ""
}

func trust(c Config) (*tls.Config, error) {
	t := &tls.Config{MinVersion: tls.VersionTLS12, InsecureSkipVerify: c.Insecure}
	if len(c.CA) == 0 {
		return t, nil
	}
	t.RootCAs = x509.NewCertPool()
	if !t.RootCAs.AppendCertsFromPEM(c.CA) {
		return nil, errors.New("read the CA certificate: no PEM certificate found")
	}
	return t, nil
}

func authorization(c Config) func(*http.Request) {
	return func(r *http.Request) {
		switch {
		case c.Token != "":
			r.Header.Set("Authorization", "Bearer "+c.Token)
		case c.User != "":
			r.SetBasicAuth(c.User, c.Password)
		}
	}
}

// newHTTPClient returns an HTTP/1.1 client, to match the API port: a Transport with its own TLS
// configuration does not negotiate HTTP/2. Redirects are not followed, since members send none and
// credentials must not leak to another host.
func newHTTPClient(t *tls.Config) *http.Client {
	return &http.Client{
		Transport: &http.Transport{
			Proxy:                 http.ProxyFromEnvironment,
			DialContext:           (&net.Dialer{Timeout: 5 * time.Second, KeepAlive: 15 * time.Second}).DialContext,
			TLSClientConfig:       t,
			TLSHandshakeTimeout:   5 * time.Second,
			ExpectContinueTimeout: 5 * time.Second,
			IdleConnTimeout:       30 * time.Second,
		},
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}
}
