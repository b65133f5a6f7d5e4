package catalog

import (
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"

	"github.com/theseusd/theseus/internal/proxy"
	"github.com/theseusd/theseus/model"
)

// web is a catalog at an HTTP(S) URL.
type web struct {
	base   *url.URL
	client *http.Client
	idle   time.Duration // idle timeout of a body
}

func newWeb(address string) (*web, error) {
	base, err := url.Parse(address)
	if err != nil || base.Host == "" || base.RawQuery != "" || base.Fragment != "" || base.ForceQuery {
		return nil, model.Problemf(model.Malformed, "open the catalog: %q is not the address of a directory: expected https://HOST/PATH, without ? and #", redact(address))
	}
	base.Scheme = strings.ToLower(base.Scheme)
	return &web{base: base, client: newClient(base.Scheme), idle: 30 * time.Second}, nil
}

// redact strips credentials from a possibly malformed URL.
func redact(address string) string {
	scheme, rest, _ := strings.Cut(address, "://")
	return scheme + "://" + rest[strings.LastIndex(rest, "@")+1:]
}

// newClient returns a client with timeouts for everything but the body; see web.idle. Compression
// is off, because it would change sizes and offsets.
func newClient(scheme string) *http.Client {
	const timeout = 30 * time.Second
	t := &http.Transport{
		Proxy:                 http.ProxyFromEnvironment,
		DialContext:           (&net.Dialer{Timeout: timeout}).DialContext,
		TLSHandshakeTimeout:   timeout,
		ResponseHeaderTimeout: timeout,
		IdleConnTimeout:       timeout,
		ForceAttemptHTTP2:     true,
		DisableCompression:    true,
	}
	return &http.Client{Transport: t, CheckRedirect: func(to *http.Request, via []*http.Request) error {
		const most = 10
		switch {
		case to.URL.Scheme != scheme:
			return model.Problemf(model.Refused, "it redirects from %s to %s: use the final address", scheme, to.URL.Redacted())
		case len(via) >= most:
			return model.Problemf(model.Refused, "it redirects more than %d times", most)
		}
		return nil
	}}
}

func (w *web) String() string { return w.base.Redacted() }

func (w *web) open(ctx context.Context, file string, from int64, tag string) (*stream, error) {
	call, cancel := context.WithCancelCause(ctx)
	a, err := w.get(call, file, from, tag)
	if err != nil {
		cancel(nil)
		return nil, connectionError(ctx, file, err)
	}
	s, err := streamFrom(file, from, a)
	if err != nil {
		a.Body.Close()
		cancel(nil)
		return nil, err
	}
	s.ReadCloser = newIdleReader(ctx, call, cancel, a.Body, file, w.idle)
	return s, nil
}

func (w *web) get(ctx context.Context, file string, from int64, tag string) (*http.Response, error) {
	r, err := http.NewRequestWithContext(ctx, http.MethodGet, w.base.JoinPath(file).String(), nil)
	if err != nil {
		return nil, err
	}
	if from > 0 {
		r.Header.Set("Range", fmt.Sprintf("bytes=%d-", from))
		if tag != "" {
			r.Header.Set("If-Range", tag)
		}
	}
	return w.client.Do(r)
}

// streamFrom interprets the response to a request for file at offset from.
func streamFrom(file string, from int64, a *http.Response) (*stream, error) {
	switch a.StatusCode {
	case http.StatusOK:
		return &stream{size: a.ContentLength, tag: tagOf(a)}, nil
	case http.StatusPartialContent:
		if size, fits := parseRange(a.Header.Get("Content-Range"), from); fits {
			return &stream{from: from, size: size, tag: tagOf(a)}, nil
		}
		return nil, problem(model.Refused, file, a, "the server returned the wrong range (Content-Range %q)", a.Header.Get("Content-Range"))
	case http.StatusRequestedRangeNotSatisfiable:
		return nil, problem(model.Refused, file, a, "it is shorter than the size that %s lists for it", indexName)
	case http.StatusNotFound, http.StatusGone:
		return nil, problem(model.NotFound, file, a, "it does not exist")
	case http.StatusUnauthorized:
		return nil, problem(model.Unauthorized, file, a, "it requires a login: put it into the address, https://USER:PASSWORD@HOST/PATH")
	case http.StatusForbidden:
		return nil, problem(model.Forbidden, file, a, "access is denied")
	}
	return nil, problem(model.Unavailable, file, a, "it is not available now")
}

func problem(kind model.Kind, file string, a *http.Response, format string, args ...any) *model.Problem {
	return model.Problemf(kind, "%s: %s (status %d from %s)", file, fmt.Sprintf(format, args...), a.StatusCode, a.Request.URL.Host)
}

// parseRange parses "bytes 5-9/10" and returns the total size. fits reports whether the range starts at the
// given offset and runs to the end.
func parseRange(text string, from int64) (size int64, fits bool) {
	part, whole, split := strings.Cut(strings.TrimPrefix(text, "bytes "), "/")
	first, last, dash := strings.Cut(part, "-")
	a, errA := strconv.ParseInt(first, 10, 64)
	b, errB := strconv.ParseInt(last, 10, 64)
	size, errSize := strconv.ParseInt(whole, 10, 64)
	return size, split && dash && errors.Join(errA, errB, errSize) == nil && a == from && b == size-1
}

// tagOf returns the value for If-Range (RFC 9110, 13.1.5): a strong ETag, or else Last-Modified.
func tagOf(a *http.Response) string {
	if tag := a.Header.Get("ETag"); tag != "" && !strings.HasPrefix(tag, "W/") {
		return tag
	}
	return a.Header.Get("Last-Modified")
}

// connectionError reports a connection error as Unavailable, unless ctx is done or err is already a Problem.
func connectionError(ctx context.Context, file string, err error) error {
	if ctx.Err() != nil {
		return ctx.Err()
	}
	if ours, ok := errors.AsType[*model.Problem](err); ok {
		return model.Problemf(ours.Kind, "%s: %w", file, ours)
	}
	err = proxy.Cause(err)
	if _, ok := errors.AsType[x509.UnknownAuthorityError](err); ok {
		return model.Problemf(model.Unavailable, "%s: %w: make the system trust the CA of the catalog, or set SSL_CERT_FILE to its file", file, err)
	}
	return model.Problemf(model.Unavailable, "%s: %w", file, err)
}
