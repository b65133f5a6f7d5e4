package post

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/textproto"
	"strings"
	"syscall"
	"time"

	"github.com/wneessen/go-mail/smtp"

	"github.com/theseusd/theseus/internal/proxy"
)

// safe returns an error of an HTTP attempt in a form that may be logged, or nil.
func safe(err error, began time.Time) error {
	if r, is := errors.AsType[*rejection](err); is {
		return r
	}
	if err == nil {
		return nil
	}
	return errors.New(cause(err, time.Since(began)) + proxy.Note(err))
}

// cause says in our own words why a message was not received. No text of the receiver, nor of the
// libraries, is in it: they quote what was sent, with its secrets, in whichever form.
func cause(err error, took time.Duration) string {
	for _, text := range []string{answered(err), untrusted(err), unreached(err, took)} {
		if text != "" {
			return text
		}
	}
	return "it did not accept the message"
}

// refusal is the status with which a proxy refused to connect.
type refusal int

func (r refusal) Error() string { return fmt.Sprintf("the proxy answered %s", status(int(r))) }

func status(code int) string { return strings.TrimSpace(fmt.Sprint(code, " ", http.StatusText(code))) }

// answered is the number that the receiver answered, or "".
func answered(err error) string {
	var refused refusal
	var mail *textproto.Error
	switch {
	case errors.As(err, &refused):
		return refused.Error()
	case errors.As(err, &mail):
		return fmt.Sprintf("it answered %d", mail.Code)
	case errors.Is(err, errAddress):
		return errAddress.Error()
	}
	return ""
}

// untrusted is what is wrong with TLS, or "".
func untrusted(err error) string {
	var ca x509.UnknownAuthorityError
	var name x509.HostnameError
	var invalid x509.CertificateInvalidError
	var record tls.RecordHeaderError
	switch {
	case errors.As(err, &ca):
		return "its certificate is signed by a CA that this machine does not trust"
	case errors.As(err, &name):
		return "its certificate is for another name"
	case errors.As(err, &invalid) && invalid.Reason == x509.Expired:
		return "its certificate has expired, or is not valid yet"
	case errors.As(err, &invalid):
		return "its certificate is not valid"
	case errors.As(err, &record), errors.Is(err, http.ErrSchemeMismatch):
		return "it does not use TLS on this port"
	case errors.Is(err, errNoStartTLS):
		return "it does not offer STARTTLS"
	case errors.Is(err, smtp.ErrUnencrypted):
		return "a password is sent over TLS only, which the server does not offer"
	}
	return ""
}

// unreached is what is wrong with the connection, or "".
func unreached(err error, took time.Duration) string {
	var dns *net.DNSError
	var late net.Error
	var system syscall.Errno
	switch {
	case errors.As(err, &dns):
		return "the name of its host cannot be resolved"
	case errors.As(err, &late) && late.Timeout():
		return fmt.Sprintf("no answer within %s", took.Round(100*time.Millisecond))
	case errors.Is(err, context.Canceled):
		return "the request was canceled"
	case errors.As(err, &system):
		return system.Error()
	case errors.Is(err, io.EOF), errors.Is(err, io.ErrUnexpectedEOF):
		return "it closed the connection without an answer"
	}
	return ""
}
