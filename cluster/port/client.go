package port

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"

	"github.com/theseusd/theseus/cluster/pki"
	"github.com/theseusd/theseus/internal/trace"
)

// Call calls a member, possibly this one, and decodes the response into out, which may be nil. A
// *model.Problem keeps its type. The call must be idempotent, because it is resent if the connection breaks.
func (c *Calls) Call(ctx context.Context, member, path string, in, out any) error {
	body, err := json.Marshal(in)
	if err != nil {
		return fmt.Errorf("call %s: %w", path, err)
	}
	if member == c.self.ID {
		return c.askSelf(ctx, path, body, out)
	}
	return c.Post(ctx, member, path, body, out)
}

func (c *Calls) askSelf(ctx context.Context, path string, body []byte, out any) error {
	a, err := c.Answerer(path)
	if err != nil {
		return err
	}
	answer, err := a(ctx, c.self.ID, body)
	if err != nil || out == nil {
		return err
	}
	raw, err := json.Marshal(answer)
	if err != nil {
		return fmt.Errorf("call %s: %w", path, err)
	}
	return readAnswer(path, raw, out)
}

// withoutURL strips net/http's url.Error. Its URL holds a member ID, which does not help users.
func withoutURL(err error) error {
	if urlErr, ok := errors.AsType[*url.Error](err); ok {
		return urlErr.Err
	}
	return err
}

// Post is like Call, but sends raw bytes to another member. They may arrive twice.
func (c *Calls) Post(ctx context.Context, member, path string, body []byte, out any) error {
	return c.post(ctx, member, path, repeatable(), body, out)
}

// repeatable returns a header that lets net/http resend a request when a reused connection breaks. Any value
// works; see http.Transport.
func repeatable() http.Header { return http.Header{"Idempotency-Key": {"1"}} }

// PostOnce is like Post, but sends at most once. A broken connection returns an UnreachableError, and the
// caller decides whether to retry. The handler reads tag with Tag.
func (c *Calls) PostOnce(ctx context.Context, member, path, tag string, body []byte, out any) error {
	return c.post(ctx, member, path, http.Header{tagHeader: {tag}}, body, out)
}

func (c *Calls) post(ctx context.Context, member, path string, header http.Header, body []byte, out any) (err error) {
	ctx, span := trace.Start(ctx, trace.Client, path)
	if span != nil {
		to, _ := c.address(member)
		span.Set("server.address", to)
		defer func() { span.Done(err) }()
	}
	answer, err := c.send(ctx, member, path, header, body)
	if err != nil {
		return err
	}
	defer answer.Body.Close()
	raw, err := io.ReadAll(io.LimitReader(answer.Body, Limit+1))
	if err != nil {
		return &UnreachableError{Member: member, Cause: err}
	}
	if len(raw) > Limit {
		return fmt.Errorf("call %s: the answer is longer than %d bytes", path, Limit)
	}
	if answer.StatusCode != http.StatusOK {
		err := readFailure(path, raw)
		c.noteTurnedAway(err)
		return err
	}
	return readAnswer(path, raw, out)
}

// noteTurnedAway calls the WhenTurnedAway callback if a leader refused this member as a non-member.
func (c *Calls) noteTurnedAway(err error) {
	var away *notMemberError
	if !errors.As(err, &away) {
		return
	}
	c.mu.RLock()
	callback := c.turnedAway
	c.mu.RUnlock()
	callback()
}

// readAnswer decodes a response. It ignores unknown fields, which a newer member may send.
func readAnswer(path string, raw []byte, out any) error {
	if out == nil {
		return nil
	}
	if err := json.Unmarshal(raw, out); err != nil {
		return fmt.Errorf("call %s: read the answer: %w", path, err)
	}
	return nil
}

// dial connects to the member whose ID is the host in a call's URL.
func (c *Calls) dial(ctx context.Context, _, hostport string) (net.Conn, error) {
	id, _, err := net.SplitHostPort(hostport)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, pki.HandshakeLimit) // needed because net/http does not cancel a dial when its request is cancelled
	defer cancel()
	return c.dialing.to(ctx, id, func() (net.Conn, error) {
		to, err := c.address(id)
		if err != nil {
			return nil, err
		}
		return c.port.Dial(ctx, to, ProtocolCall, id)
	})
}

func (c *Calls) address(id string) (string, error) {
	if to, known := c.members.Address(id); known {
		return to, nil
	}
	c.mu.RLock()
	defer c.mu.RUnlock()
	if to := c.addresses[id]; to != "" {
		return to, nil
	}
	return "", fmt.Errorf("there is no member %s", id)
}

// Introduce registers the address of a peer that is not in the configuration, such as a joiner or a removed
// member.
func (c *Calls) Introduce(id, address string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.addresses[id] = address
}

// Vouch trusts a public key that another member reported. Its owner may have joined after the last entry in
// the local log.
func (c *Calls) Vouch(id, key string) { c.port.keys.Vouch(id, key) }
