package rabbitmq

import (
	"cmp"
	"context"
	"errors"
	"io"
	"slices"

	amqp "github.com/rabbitmq/amqp091-go"

	"github.com/theseusd/theseus/host/recipe/driver"
	"github.com/theseusd/theseus/internal/text/lazyregexp"
	"github.com/theseusd/theseus/model/manifest"
)

// clients tries each listener for AMQP. The probe reads the greeting of one, and prefers one without TLS.
func clients(_ context.Context, in *driver.Instance) (attempts []driver.Attempt, err error) {
	if noteOf(in).Drained {
		return []driver.Attempt{driver.Untried("a client's request", "", "the node is drained")}, nil
	}
	first, err := readListener(in)
	if err != nil {
		return nil, err
	}
	c := readConfig(in)
	listeners := []listener{first}
	for _, found := range slices.Concat(c.urls("listeners.tcp.", "amqp://"), c.urls("listeners.ssl.", "amqps://")) {
		if l, err := c.listenerAt(in, found.Value); err == nil {
			listeners = append(listeners, l)
		}
	}
	login := in.ClientLogin(driver.Login{})
	for _, l := range listeners {
		attempts = append(attempts, driver.Try("the start of a login", l.address, l.beginLogin))
		if login.User != "" {
			use := func(ctx context.Context) error { return l.openChannel(ctx, login) }
			attempts = append(attempts, driver.TryLogin(manifest.LoginChannel, l.address, use))
		}
	}
	if login.User == "" {
		attempts = append(attempts, driver.Untried(manifest.LoginChannel, "", in.LoginRemedy()))
	}
	return attempts, nil
}

// stranger is a login that hangs up when it is asked for its password.
type stranger struct {
	mechanism string
	conn      io.Closer
	asked     *bool
}

func (s stranger) Mechanism() string { return s.mechanism }

func (s stranger) Response() string {
	*s.asked = true
	s.conn.Close()
	return ""
}

// beginLogin passes if the node offers a kind of login that clients know.
func (l listener) beginLogin(ctx context.Context) error {
	conn, err := l.dial(ctx)
	if err != nil {
		return err
	}
	var asked bool
	_, err = amqp.Open(conn, amqp.Config{SASL: []amqp.Authentication{stranger{"PLAIN", conn, &asked}, stranger{"EXTERNAL", conn, &asked}}})
	if asked {
		return nil
	}
	return err
}

// openChannel logs in, and sets an option of a new channel.
func (l listener) openChannel(ctx context.Context, login driver.Login) error {
	conn, err := l.dial(ctx)
	if err != nil {
		return err
	}
	plain := &amqp.PlainAuth{Username: login.User, Password: login.Password}
	session, err := amqp.Open(conn, amqp.Config{SASL: []amqp.Authentication{plain}, Vhost: cmp.Or(login.Database, "/"), Locale: "en_US"})
	switch {
	case errors.Is(err, amqp.ErrCredentials) && ctx.Err() == nil, answerOf(err).Code == amqp.AccessRefused:
		return driver.Refused(err)
	case errors.Is(err, amqp.ErrVhost):
		return driver.Unreached(errors.New("the user may not use the virtual host: set CLIENT_DATABASE"))
	case err != nil:
		return explain(err)
	}
	defer session.Close()
	channel, err := session.Channel()
	if err != nil {
		return explain(err)
	}
	return explain(channel.Qos(1, 0, false))
}

// answerOf returns the error that the node has sent, or the zero one.
func answerOf(err error) amqp.Error {
	if answer, is := errors.AsType[*amqp.Error](err); is && answer.Server {
		return *answer
	}
	return amqp.Error{}
}

// explain marks an error that the node has sent. A person may have caused it, as by taking a permission away.
func explain(err error) error {
	if answerOf(err).Server {
		return driver.Unreached(err)
	}
	return err
}

// isFull recognizes the limits for the connections and channels of a node, a virtual host and a user. They share their code with
// the refusal of a virtual host.
func isFull(err error) bool {
	answer := answerOf(err)
	return answer.Code == amqp.NotAllowed && limitText.MatchString(answer.Reason)
}

var limitText = lazyregexp.New(`limit \(\d+\) is reached|has reached the maximum allowed`)

func (l listener) dial(ctx context.Context) (io.ReadWriteCloser, error) {
	conn, err := driver.Dial(ctx, l.address)
	if err != nil {
		return nil, err
	}
	return l.prepare(conn)
}
