package client

import (
	"bytes"
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"strings"

	"github.com/theseusd/theseus/model"
)

// Unreachable is returned when a member gave no answer, or not a whole one.
type Unreachable struct {
	Endpoint string
	// Sent says that the request may have arrived: a write may have been done.
	Sent bool
	Err  error
}

func (e *Unreachable) Error() string {
	if e.Sent {
		return fmt.Sprintf("ask %s: the request was sent and not answered, and may have been carried out: %v", e.Endpoint, e.Err)
	}
	return fmt.Sprintf("cannot reach %s: %v", e.Endpoint, e.Err)
}

func (e *Unreachable) Unwrap() error { return e.Err }

// unreachable puts a transport error in words; whoever called it off is told so.
func (c *Client) unreachable(ctx context.Context, r request, connected bool, err error) error {
	if ctx.Err() != nil {
		return ctx.Err()
	}
	var network *net.OpError // which has limits of its own
	if errors.Is(err, context.DeadlineExceeded) && !errors.As(err, &network) {
		err = fmt.Errorf("no answer within %s", r.within)
	}
	return &Unreachable{Endpoint: c.Endpoint(), Sent: r.method != http.MethodGet && connected, Err: bare(err)}
}

func untrusted(err error) bool {
	var bad *tls.CertificateVerificationError
	return errors.As(err, &bad)
}

// bare takes off the method and URL that net/http puts before the cause.
func bare(err error) error {
	var u *url.Error
	if errors.As(err, &u) {
		return u.Err
	}
	return err
}

// Refusal is a *model.Error, with who has answered it.
type Refusal struct {
	Endpoint string
	Err      error
}

func (e *Refusal) Error() string { return e.Err.Error() }
func (e *Refusal) Unwrap() error { return e.Err }

// refusal is the error in an answer of 400 and above; an answer that is not in
// the API's shape comes from something else, such as a proxy, and is shown as it is.
func refusal(status int, body []byte) error {
	var e model.Error
	if err := json.Unmarshal(body, &e); err != nil || e.Type == "" && len(e.Messages) == 0 {
		return strange(status, body)
	}
	e.Code = status
	return &e
}

// notTheseus is the type of a refusal that a proxy or another server has written.
const notTheseus = "CLIENT_ERROR"

func strange(status int, body []byte) error {
	if status == http.StatusRequestEntityTooLarge {
		return &model.Error{Type: notTheseus, Code: status, Messages: []string{
			"a proxy refuses the request as too large (413): raise its limit, which is client_max_body_size in nginx, or use a member directly"}}
	}
	const shown = 200
	text := bytes.TrimSpace(body)
	if len(text) > shown {
		text = text[:shown]
	}
	return &model.Error{Type: notTheseus, Code: status, Messages: []string{
		fmt.Sprintf("the answer is not from a Theseus server: %d %s: %q", status, http.StatusText(status), text)}}
}

// Standing is the status for a person: the API says failed of every upgrade that did not
// finish, and who asked for that end sees no failure.
func Standing(status string, o model.Outcome, by string) string {
	if by != "" && (o == model.OutcomeRolledBack || o == model.OutcomeStopped) {
		return strings.ReplaceAll(string(o), "-", " ")
	}
	return status
}
