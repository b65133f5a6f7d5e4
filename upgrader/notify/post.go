package notify

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"

	lru "github.com/hashicorp/golang-lru/v2"
	"github.com/nicholas-fedor/shoutrrr/pkg/services/email/smtp"

	"github.com/theseusd/theseus/model"
)

// The code in post*.go sends one message to one receiver: a webhook, a mail server, a chat or a pager.
//
// Its errors never quote a receiver's response or a library's error. Those may contain a secret, and
// the errors go into records and logs.

// PostLimit is the timeout for all receivers except mail servers.
const PostLimit = 15 * time.Second

// mailLimit is the timeout for mail. It is longer than PostLimit because mail servers delay their
// greeting on purpose, to deter spam.
const mailLimit = time.Minute

// PostLimitFor returns the timeout of Send for a receiver.
func PostLimitFor(r model.Receiver) time.Duration {
	if isMail(r) {
		return mailLimit
	}
	return PostLimit
}

// Poster sends messages. It is safe for concurrent use, and no receiver can delay another.
type Poster struct {
	client     *http.Client
	unverified *http.Client // for URLs that disable certificate verification
	mailed     *lru.Cache[mailed, struct{}]
}

// NewPoster returns a Poster.
func NewPoster() *Poster {
	recent, _ := lru.New[mailed, struct{}](4096) // fails only for a size below 1
	return &Poster{client: newClient(false), unverified: newClient(true), mailed: recent}
}

// Send returns nil once the receiver has acknowledged the message. Nothing is sent after it returns.
func (p *Poster) Send(ctx context.Context, r model.Receiver, n model.Notice) error {
	ctx, cancel := context.WithTimeout(ctx, PostLimitFor(r))
	defer cancel()
	if err := p.send(ctx, r, n); err != nil {
		return fmt.Errorf("%s: %w", ReceiverPlace(r), err)
	}
	return nil
}

func (p *Poster) send(ctx context.Context, r model.Receiver, n model.Notice) error {
	x, began := &exchange{ctx: ctx, client: p.client}, time.Now()
	if IsWebhook(r) {
		key, err := keyOf(r.Secret)
		if err != nil {
			return err
		}
		return redact(callWebhook(x, r.URL, key, n), began)
	}
	service, err := serviceOf(r)
	if err != nil {
		return err
	}
	if server, is := service.(*smtp.Service); is {
		return p.mail(ctx, server.Config, r.Name, n)
	}
	err = p.serve(x, service, n)
	return redact(cmp.Or(x.failure, err), began)
}

// postTextOf returns the human-readable message. The id in its last line identifies duplicates.
func postTextOf(n model.Notice) string { return n.Text + "\n\nmessage " + n.ID }

var errURL = errors.New("url: expected a URL such as https://hooks.example.com/theseus or smtp://user:password@mail.example.com/?from=a@example.com&to=b@example.com")

// CheckReceiver returns an error if a receiver is invalid. The error contains no secrets.
func CheckReceiver(r model.Receiver) error {
	u, err := url.Parse(r.URL)
	switch {
	case err != nil || u.Scheme == "" || u.Hostname() == "" && showsHost(r):
		return errURL
	case !isPort(u.Port()):
		return errors.New("url: port: expected 1 to 65535")
	case IsWebhook(r):
		_, err = keyOf(r.Secret)
		return err
	case r.Secret != "":
		return fmt.Errorf("secret: only a webhook (an http or https URL) can have a secret")
	}
	_, err = serviceOf(r)
	return err
}

// isPort reports whether text is a valid URL port, or empty.
func isPort(text string) bool {
	n, err := strconv.ParseUint(text, 10, 16)
	return text == "" || err == nil && n > 0
}

// IsWebhook reports whether a receiver is a plain HTTP or HTTPS webhook.
func IsWebhook(r model.Receiver) bool {
	scheme, _, _ := strings.Cut(strings.ToLower(r.URL), ":")
	return scheme == "http" || scheme == "https"
}

// showsHost reports whether the URL's host is safe to display. Some services put a secret there.
func showsHost(r model.Receiver) bool {
	return IsWebhook(r) || isMail(r)
}

func isMail(r model.Receiver) bool { return strings.HasPrefix(strings.ToLower(r.URL), "smtp:") }

// ReceiverPlace returns the part of a receiver's URL that is safe to display.
func ReceiverPlace(r model.Receiver) string {
	u, err := url.Parse(r.URL)
	switch {
	case err != nil:
		return ""
	case showsHost(r):
		return u.Scheme + "://" + u.Host
	}
	return u.Scheme
}
