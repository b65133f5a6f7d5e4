package notify

import (
	"bytes"
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"net/url"
	"strconv"
	"time"
)

// newClient returns a client that uses the proxy of the environment.
func newClient(skipVerify bool) *http.Client {
	return &http.Client{CheckRedirect: sameResource, Transport: &http.Transport{
		Proxy: http.ProxyFromEnvironment, ForceAttemptHTTP2: true, IdleConnTimeout: time.Minute,
		TLSClientConfig: &tls.Config{InsecureSkipVerify: skipVerify},
		OnProxyConnectResponse: func(_ context.Context, _ *url.URL, _ *http.Request, resp *http.Response) error {
			if resp.StatusCode != http.StatusOK {
				return refusal(resp.StatusCode)
			}
			return nil
		}}}
}

// sameResource follows one redirect, if it only moves the POST to HTTPS. Any other redirect
// may lead to a login page, whose 200 does not mean that the message was received.
func sameResource(next *http.Request, before []*http.Request) error {
	from, to := before[0].URL, next.URL
	if len(before) == 1 && next.Method == http.MethodPost && to.Scheme == "https" && to.Hostname() == from.Hostname() && to.RequestURI() == from.RequestURI() {
		return nil
	}
	return http.ErrUseLastResponse
}

// exchange carries the HTTP requests of one attempt, including the library's. It applies the attempt's
// deadline, fails on any status outside 2xx, and remembers the failure.
type exchange struct {
	ctx     context.Context
	client  *http.Client
	failure error
}

func (x *exchange) RoundTrip(r *http.Request) (*http.Response, error) {
	if x.failure != nil { // retries are the Sender's job, not the library's
		return nil, x.failure
	}
	resp, err := x.client.Do(r.WithContext(x.ctx))
	if err == nil && resp.StatusCode/100 != 2 {
		resp.Body.Close()
		err = &rejection{status: resp.StatusCode, wait: retryAfter(resp.Header, time.Now())}
	}
	if x.failure = err; err != nil {
		return nil, err
	}
	return resp, nil
}

// Sleep does nothing, so that the library does not wait between its own retries.
func (x *exchange) Sleep(time.Duration) {}

// post sends a JSON body and returns the start of the response body.
func (x *exchange) post(address string, header http.Header, body []byte) ([]byte, error) {
	r, err := http.NewRequest(http.MethodPost, address, bytes.NewReader(body))
	if err != nil {
		return nil, errURL
	}
	r.Header = header
	r.Header.Set("Content-Type", "application/json")
	r.Header.Set("User-Agent", "theseusd")
	resp, err := x.RoundTrip(r)
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()
	// Ignore a read error: the status has already confirmed the delivery.
	text, _ := io.ReadAll(io.LimitReader(resp.Body, 64<<10))
	return text, nil
}

func postJSON[T any](x *exchange, address string, header http.Header, payload T) ([]byte, error) {
	body, err := json.Marshal(payload)
	if err != nil {
		return nil, err
	}
	return x.post(address, header, body)
}

// rejection is an HTTP status outside 2xx.
type rejection struct {
	status int
	wait   time.Duration // from Retry-After
}

func (r *rejection) Error() string { return "it answered " + status(r.status) }

// retryAfter reads the header Retry-After, which is in seconds or a date.
func retryAfter(h http.Header, now time.Time) time.Duration {
	if seconds, err := strconv.ParseUint(h.Get("Retry-After"), 10, 31); err == nil {
		return time.Duration(seconds) * time.Second
	}
	if at, err := http.ParseTime(h.Get("Retry-After")); err == nil {
		return max(0, at.Sub(now))
	}
	return 0
}

// RetryAfter returns the delay that the receiver requested in an error from Send, or 0.
func RetryAfter(err error) time.Duration {
	if r, is := errors.AsType[*rejection](err); is {
		return r.wait
	}
	return 0
}
