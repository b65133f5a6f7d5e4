package notify

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"html"
	"net"
	"os"
	"strconv"
	"strings"
	"time"
	"unicode"

	mailurl "github.com/nicholas-fedor/shoutrrr/pkg/services/email/smtp"
	"github.com/wneessen/go-mail"
	"github.com/wneessen/go-mail/smtp"

	"github.com/theseusd/theseus/model"
)

// subjectLimit is the length of a subject in characters. The body has the whole text.
const subjectLimit = 150

var errNoStartTLS = errors.New("no STARTTLS")

// mailed identifies one recipient's copy of a message.
type mailed struct{ notice, receiver, to string }

// mail sends one copy to each recipient. A copy that the server has accepted is not sent
// again when the attempt is repeated for another recipient.
func (p *Poster) mail(ctx context.Context, config *mailurl.Config, receiver string, n model.Notice) error {
	config.FixEmailTags()
	began := time.Now()
	failure := func(step string, err error) error {
		if ctx.Err() != nil {
			err = ctx.Err() // the cancellation closed the connection
		}
		return errors.New(step + ": " + cause(err, time.Since(began)))
	}
	conn, err := dialMail(ctx, config)
	if err != nil {
		return failure("connect", err)
	}
	defer conn.Close()
	defer context.AfterFunc(ctx, func() { conn.Close() })()
	client, step, err := openSession(conn, config)
	if err != nil {
		return failure(step, err)
	}
	var refused error
	for _, to := range config.ToAddresses {
		one := mailed{n.ID, receiver, to}
		if p.mailed.Contains(one) {
			continue
		}
		step, err := sendCopy(client, config, to, n)
		if err == nil {
			p.mailed.Add(one, struct{}{})
			continue
		}
		if refused = failure(step, err); client.Reset() != nil {
			break
		}
	}
	// The mail is already accepted or refused, so wait only briefly for the answer to QUIT.
	_ = conn.SetDeadline(time.Now().Add(time.Second))
	_ = client.Quit()
	return refused
}

func implicitTLS(config *mailurl.Config) bool {
	return config.Encryption == mailurl.EncImplicitTLS || config.Encryption == mailurl.EncAuto && config.Port == mailurl.ImplicitTLSPort
}

func mailTLS(config *mailurl.Config) *tls.Config {
	return &tls.Config{ServerName: config.Host, InsecureSkipVerify: config.SkipTLSVerify}
}

func dialMail(ctx context.Context, config *mailurl.Config) (net.Conn, error) {
	address, dialer := net.JoinHostPort(config.Host, strconv.Itoa(int(config.Port))), &net.Dialer{Timeout: config.Timeout}
	if implicitTLS(config) {
		return (&tls.Dialer{NetDialer: dialer, Config: mailTLS(config)}).DialContext(ctx, "tcp", address)
	}
	return dialer.DialContext(ctx, "tcp", address)
}

// openSession greets the server, starts TLS and logs in. step names what failed.
func openSession(conn net.Conn, config *mailurl.Config) (client *smtp.Client, step string, err error) {
	name := config.ClientHost
	if name == "auto" {
		if name, err = os.Hostname(); err != nil {
			return nil, "host name", err
		}
	}
	if client, err = smtp.NewClient(conn, config.Host); err == nil {
		err = client.Hello(name)
	}
	if err != nil {
		return nil, "greeting", err
	}
	switch offered, _ := client.Extension("STARTTLS"); {
	case !config.UseStartTLS || implicitTLS(config):
	case offered:
		err = client.StartTLS(mailTLS(config))
	case config.RequireStartTLS:
		err = errNoStartTLS
	}
	if err != nil {
		return nil, "TLS", err
	}
	switch config.Auth {
	case mailurl.AuthPlain:
		err = client.Auth(smtp.PlainAuth("", config.Username, config.Password, config.Host, false))
	case mailurl.AuthCRAMMD5:
		err = client.Auth(smtp.CRAMMD5Auth(config.Username, config.Password))
	case mailurl.AuthOAuth2:
		err = client.Auth(smtp.XOAuth2Auth(config.Username, config.Password))
	}
	return client, "login", err
}

func sendCopy(client *smtp.Client, config *mailurl.Config, to string, n model.Notice) (step string, err error) {
	m := compose(n, config.UseHTML)
	if err := m.FromFormat(config.FromName, withDomain(config.FromAddress)); err != nil {
		return "sender", errAddress
	}
	if err := m.To(withDomain(to)); err != nil {
		return "recipient", errAddress
	}
	if err := client.Mail("<" + config.FromAddress + ">"); err != nil {
		return "sender", err
	}
	if err := client.Rcpt("<" + to + ">"); err != nil {
		return "recipient", err
	}
	data, err := client.Data()
	if err != nil {
		return "message", err
	}
	if _, err := m.WriteTo(data); err != nil {
		return "message", err
	}
	return "message", data.Close()
}

var errAddress = errors.New("not a mail address")

// withDomain adds a domain to a local name such as root, for use in a header.
func withDomain(address string) string {
	if strings.Contains(address, "@") {
		return address
	}
	return address + "@localhost"
}

// compose builds the mail. Every attempt uses the same Message-ID, so that mail stores can drop duplicates.
func compose(n model.Notice, withHTML bool) *mail.Msg {
	m := mail.NewMsg()
	m.SetMessageIDWithValue(n.ID + "@theseusd.invalid")
	m.SetUserAgent("theseusd")
	m.SetGenHeader("Auto-Submitted", "auto-generated")
	m.Subject(headline(n.Text, subjectLimit))
	m.SetBodyString(mail.TypeTextPlain, postTextOf(n))
	if withHTML {
		m.AddAlternativeString(mail.TypeTextHTML, fmt.Sprintf("<pre>%s</pre>", html.EscapeString(postTextOf(n))))
	}
	return m
}

// headline returns the first line of text without control characters, cut to limit characters.
func headline(text string, limit int) string {
	line, _, _ := strings.Cut(text, "\n")
	chars := []rune(strings.Join(strings.FieldsFunc(line, func(r rune) bool { return unicode.IsControl(r) || unicode.IsSpace(r) }), " "))
	if len(chars) > limit {
		return string(chars[:limit-3]) + "..."
	}
	return string(chars)
}
