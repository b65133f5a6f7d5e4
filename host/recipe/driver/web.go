package driver

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptrace"
	"net/url"
	"strings"
	"sync/atomic"
)

// Page is a page at a listener of this host.
type Page struct {
	Scheme, Address, Path string
	Name                  string // the virtual host, or ""
	Proxied               bool   // the listener expects the PROXY protocol
	HTTP2                 bool   // the request uses HTTP/2 instead of HTTP/1.1
}

// Target names the page in a check.
func (p Page) Target() string {
	return strings.TrimSuffix(p.Scheme+"://"+p.Address+p.Path+"#"+p.Name, "#")
}

// Attempts returns the checks of the page, which share one request.
func (p Page) Attempts() []Attempt {
	r := &webRequest{send: p.get}
	if p.HTTP2 {
		return []Attempt{r.attempt("a request with HTTP/2", p.Target(), exceptClientErrors).AsOptional()}
	}
	return r.pageAttempts(p.Target())
}

// pageAttempts judges one request twice: a page that needs a login must still be answered, and one that was delivered must still be.
func (r *webRequest) pageAttempts(target string) []Attempt {
	asItIs := func(err error) error { return err }
	return []Attempt{r.attempt("a request", target, exceptClientErrors), r.attempt("the page", target, asItIs).AsOptional()}
}

// maxPage is how much of a page is read.
const maxPage = 64 << 10

func (p Page) get(ctx context.Context) error {
	var sent atomic.Bool
	trace := &httptrace.ClientTrace{WroteHeaders: func() { sent.Store(true) }}
	r, err := http.NewRequestWithContext(httptrace.WithClientTrace(ctx, trace), http.MethodGet, p.Scheme+"://"+p.Address+p.Path, nil)
	if err != nil {
		return err
	}
	r.Host = cmp.Or(p.Name, r.Host)
	r.Header.Set("User-Agent", "theseus")
	web := &http.Transport{TLSClientConfig: OwnTLS(p.Name), Protocols: new(http.Protocols)}
	web.Protocols.SetHTTP1(!p.HTTP2)
	web.Protocols.SetHTTP2(p.HTTP2)
	web.Protocols.SetUnencryptedHTTP2(p.HTTP2)
	web.DialContext = func(context.Context, string, string) (net.Conn, error) { return p.dial(ctx) }
	answer, err := web.RoundTrip(r)
	if err != nil && sent.Load() && ctx.Err() != nil { // the back end may be slow
		return Unreached(err)
	}
	if err != nil {
		return err
	}
	defer answer.Body.Close()
	if _, err := io.Copy(io.Discard, io.LimitReader(answer.Body, maxPage)); err != nil {
		return Unreached(err)
	}
	return Unreached(StatusError(answer))
}

func (p Page) dial(ctx context.Context) (net.Conn, error) {
	conn, err := Dial(ctx, p.Address)
	if err == nil && p.Proxied {
		_, err = io.WriteString(conn, "PROXY UNKNOWN\r\n")
	}
	return conn, err
}

// ClientURLs returns an attempt for each page that the env file names.
func (in *Instance) ClientURLs() (attempts []Attempt) {
	for i, address := range strings.Fields(in.Secret("CLIENT_URLS")) {
		u, err := url.Parse(address)
		if err != nil || u.Host == "" || !strings.HasPrefix(u.Scheme, "http") {
			step := fmt.Sprintf("entry %d of CLIENT_URLS", i+1)
			attempts = append(attempts, Untried(step, "", "write it as http://HOST/PATH or https://HOST/PATH in "+in.EnvFile()))
			continue
		}
		r := &webRequest{send: func(ctx context.Context) error { return in.get(ctx, address) }}
		a := r.attempt("the client's page", u.Scheme+"://"+u.Host+u.EscapedPath(), func(err error) error {
			if StatusOf(err) == http.StatusUnauthorized {
				return Refused(err)
			}
			return Unreached(err)
		})
		a.Login = u.User != nil
		attempts = append(attempts, a)
	}
	return attempts
}
