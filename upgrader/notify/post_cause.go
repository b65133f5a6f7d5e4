package notify

import (
	"cmp"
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

// redact converts the error of an HTTP attempt into one that is safe to log.
func redact(err error, began time.Time) error {
	if r, is := errors.AsType[*rejection](err); is {
		return r
	}
	if err == nil {
		return nil
	}
	return errors.New(cause(err, time.Since(began)) + proxy.Note(err))
}

// cause describes a failed delivery in fixed words. It never includes text from the receiver or a library,
// which may quote the request with its secrets.
func cause(err error, took time.Duration) string {
	return cmp.Or(responseCause(err), ConnectionCause(err, took), "it did not accept the message")
}

// ConnectionCause describes a failure of the network or of TLS in fixed words, or returns "".
func ConnectionCause(err error, took time.Duration) string {
	return cmp.Or(tlsCause(err), networkCause(err, took))
}

// refusal is the status with which a proxy refused to connect.
type refusal int

func (r refusal) Error() string { return fmt.Sprintf("the proxy answered %s", status(int(r))) }

func status(code int) string { return strings.TrimSpace(fmt.Sprint(code, " ", http.StatusText(code))) }

// responseCause describes a proxy's or mail server's rejection or an invalid address, or returns "".
func responseCause(err error) string {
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

// tlsCause describes a TLS failure, or returns "".
func tlsCause(err error) string {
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

// networkCause describes a connection failure, or returns "".
func networkCause(err error, took time.Duration) string {
	var dns *net.DNSError
	var netErr net.Error
	var system syscall.Errno
	switch {
	case errors.As(err, &dns):
		return "the name of its host cannot be resolved"
	case errors.As(err, &netErr) && netErr.Timeout():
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
