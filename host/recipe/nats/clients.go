package nats

import (
	"bufio"
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"strings"

	client "github.com/nats-io/nats.go"

	"github.com/theseusd/theseus/host/recipe/driver"
	"github.com/theseusd/theseus/internal/text/lazyregexp"
	"github.com/theseusd/theseus/model/manifest"
)

// clients tries the client port. The probe asks only the monitoring port, if there is one.
func clients(_ context.Context, in *driver.Instance) ([]driver.Attempt, error) {
	settings, err := readSettings(in)
	if err != nil {
		return nil, err
	}
	s := server{in: in, settings: settings}
	login := in.ClientLogin(driver.Login{User: s.user, Password: s.password})
	greet := func(ctx context.Context) error {
		_, err := s.greet(ctx)
		return err
	}
	return []driver.Attempt{
		driver.Try("the greeting", s.clientAddress, greet),
		driver.TryLogin(manifest.Login, s.clientAddress, func(ctx context.Context) error { return s.asClient(ctx, login, flush) }),
		driver.TryLogin("a message", s.clientAddress, func(ctx context.Context) error { return s.asClient(ctx, login, echo) }).AsOptional(),
	}, nil
}

// demands is the part of the server's greeting that says how to go on.
type demands struct {
	Login bool `json:"auth_required"`
	TLS   bool `json:"tls_required"`
}

func (s server) clientTLS() (*tls.Config, error) {
	host, _, _ := net.SplitHostPort(s.clientAddress)
	return s.tls.Config(host)
}

// greet reads the greeting, completes TLS, and leaves before the login.
func (s server) greet(ctx context.Context) (d demands, err error) {
	conn, err := driver.Dial(ctx, s.clientAddress)
	if err != nil {
		return d, err
	}
	defer conn.Close()
	line, err := bufio.NewReader(io.LimitReader(conn, 1<<20)).ReadString('\n')
	if err != nil {
		return d, fmt.Errorf("the connection ends without a greeting: %w", err)
	}
	info, isInfo := strings.CutPrefix(line, "INFO ")
	if !isInfo || json.Unmarshal([]byte(info), &d) != nil {
		return d, errors.New("the answer is no greeting of NATS")
	}
	if !d.TLS {
		return d, nil
	}
	config, err := s.clientTLS()
	if err != nil {
		return d, err
	}
	secure := tls.Client(conn, config)
	defer secure.Close()
	return d, secure.Handshake()
}

// asClient logs in, and calls do. A password without a user is a token.
func (s server) asClient(ctx context.Context, login driver.Login, do func(context.Context, *client.Conn) error) error {
	d, err := s.greet(ctx)
	if err != nil {
		return err
	}
	quiet := client.ErrorHandler(func(*client.Conn, *client.Subscription, error) {}) // LastError has it
	options := []client.Option{client.Name("theseus"), client.NoReconnect(), client.Timeout(s.in.RequestLimit()), quiet}
	switch {
	case login.User != "":
		options = append(options, client.UserInfo(login.User, login.Password))
	case login.Password != "":
		options = append(options, client.Token(login.Password))
	case s.creds != "":
		options = append(options, client.UserCredentials(s.creds))
	case d.Login:
		return driver.Unreached(errors.New("the server asks for one: " + s.in.LoginRemedy()))
	}
	if d.TLS {
		config, err := s.clientTLS()
		if err != nil {
			return err
		}
		options = append(options, client.Secure(config))
	}
	c, err := client.Connect(s.clientAddress, append(options, client.IgnoreDiscoveredServers())...)
	if errors.Is(err, client.ErrAuthorization) {
		return driver.Refused(err)
	}
	if err != nil {
		return err
	}
	defer c.Close()
	return do(ctx, c)
}

func flush(ctx context.Context, c *client.Conn) error { return c.FlushWithContext(ctx) }

// echo sends a message to an inbox of its own.
func echo(ctx context.Context, c *client.Conn) error {
	inbox, err := c.SubscribeSync(c.NewInbox())
	if err != nil {
		return err
	}
	if err := c.Publish(inbox.Subject, nil); err != nil {
		return err
	}
	if err := flush(ctx, c); err != nil {
		return err
	}
	if err := c.LastError(); err != nil { // the user's permissions forbid it
		return driver.Unreached(err)
	}
	_, err = inbox.NextMsgWithContext(ctx)
	return err
}

// isFull recognizes the limits for the connections and subscriptions of a server or an account. A full server sends its error
// right after the greeting, even if that has asked for TLS.
func isFull(err error) bool {
	if plain, is := errors.AsType[tls.RecordHeaderError](err); is {
		return string(plain.RecordHeader[:]) == "-ERR "
	}
	return limitText.MatchString(err.Error())
}

var limitText = lazyregexp.New(`(?i)maximum (connections|account active connections|subscriptions) exceeded`)
