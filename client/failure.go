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
	"strings"

	"github.com/theseusd/theseus/internal/proxy"
	"github.com/theseusd/theseus/model"
)

// Unreachable is the error for a missing or incomplete response.
type Unreachable struct {
	Endpoint string
	// Sent is true if the request was a write that may have been applied.
	Sent bool
	Err  error
}

func (e *Unreachable) Error() string {
	if e.Sent {
		return fmt.Sprintf("call %s: the request was sent but not answered, and may have been carried out: %v", e.Endpoint, e.Err)
	}
	return fmt.Sprintf("cannot reach %s: %v", e.Endpoint, e.Err)
}

func (e *Unreachable) Unwrap() error { return e.Err }

// unreachable wraps a transport error. If ctx has ended, it returns ctx's error instead.
func (c *Client) unreachable(ctx context.Context, r request, connected bool, err error) error {
	if ctx.Err() != nil {
		return ctx.Err()
	}
	var network *net.OpError // dialing has its own timeouts
	if errors.Is(err, context.DeadlineExceeded) && !errors.As(err, &network) {
		err = fmt.Errorf("no answer within %s", r.within)
	}
	return &Unreachable{Endpoint: c.Endpoint(), Sent: r.method != http.MethodGet && connected, Err: proxy.Cause(err)}
}

func untrusted(err error) bool {
	var bad *tls.CertificateVerificationError
	return errors.As(err, &bad)
}

// Refusal is an error response. Err is a *[model.Error], and Endpoint is the member that sent it.
type Refusal struct {
	Endpoint string
	Err      error
}

func (e *Refusal) Error() string { return e.Err.Error() }
func (e *Refusal) Unwrap() error { return e.Err }

// refusal decodes a response of status 400 or above. A body in another format, such as a proxy's,
// is quoted.
func refusal(status int, body []byte) error {
	var e model.Error
	if err := json.Unmarshal(body, &e); err != nil || e.Type == "" && len(e.Messages) == 0 {
		return foreignResponseError(status, body)
	}
	e.Code = status
	return &e
}

// notTheseus is the error type for responses from a proxy or another server.
const notTheseus = "CLIENT_ERROR"

func foreignResponseError(status int, body []byte) error {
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

// Standing returns an upgrade's status for display. The API reports every upgrade that did not
// finish as failed. If a user (by) requested the rollback or stop, Standing returns "rolled back"
// or "stopped" instead.
func Standing(status string, o model.Outcome, by string) string {
	if by != "" && (o == model.OutcomeRolledBack || o == model.OutcomeStopped) {
		return strings.ReplaceAll(string(o), "-", " ")
	}
	return status
}
