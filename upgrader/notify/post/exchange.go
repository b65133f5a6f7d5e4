package post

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
		OnProxyConnectResponse: func(_ context.Context, _ *url.URL, _ *http.Request, answer *http.Response) error {
			if answer.StatusCode != http.StatusOK {
				return refusal(answer.StatusCode)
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

// exchange carries the HTTP requests of one attempt, also those that the library makes. It
// gives them the attempt's deadline, fails on every status outside 2xx, and keeps the failure.
type exchange struct {
	ctx     context.Context
	client  *http.Client
	failure error
}

func (x *exchange) RoundTrip(r *http.Request) (*http.Response, error) {
	if x.failure != nil { // the sender repeats an attempt, not the library
		return nil, x.failure
	}
	answer, err := x.client.Do(r.WithContext(x.ctx))
	if err == nil && answer.StatusCode/100 != 2 {
		answer.Body.Close()
		err = &rejection{status: answer.StatusCode, wait: retryAfter(answer.Header, time.Now())}
	}
	if x.failure = err; err != nil {
		return nil, err
	}
	return answer, nil
}

// Sleep does not sleep: the library calls it between its own retries.
func (x *exchange) Sleep(time.Duration) {}

// post sends a JSON body and returns the beginning of the answer.
func (x *exchange) post(address string, header http.Header, body []byte) ([]byte, error) {
	r, err := http.NewRequest(http.MethodPost, address, bytes.NewReader(body))
	if err != nil {
		return nil, errURL
	}
	r.Header = header
	r.Header.Set("Content-Type", "application/json")
	r.Header.Set("User-Agent", "theseusd")
	answer, err := x.RoundTrip(r)
	if err != nil {
		return nil, err
	}
	defer answer.Body.Close()
	// The status has said that the message was received, even if the body then breaks off.
	text, _ := io.ReadAll(io.LimitReader(answer.Body, 64<<10))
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
	wait   time.Duration // that the receiver asked for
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

// RetryAfter returns how long the receiver has asked to be left alone, by the error of Send;
// 0 if it has not.
func RetryAfter(err error) time.Duration {
	if r, is := errors.AsType[*rejection](err); is {
		return r.wait
	}
	return 0
}
