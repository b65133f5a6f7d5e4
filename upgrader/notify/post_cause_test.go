package notify

import (
	"bufio"
	"context"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/theseusd/theseus/model"
)

// quote is a mail server that rejects every command after EHLO, echoing it in the response.
func quote(conn net.Conn) {
	defer conn.Close()
	fmt.Fprint(conn, "220 here\r\n")
	for in := bufio.NewScanner(conn); in.Scan(); {
		if strings.HasPrefix(in.Text(), "EHLO") {
			fmt.Fprint(conn, "250-here\r\n250 AUTH PLAIN CRAM-MD5 XOAUTH2\r\n")
			continue
		}
		fmt.Fprintf(conn, "535 unrecognized: %s\r\n", in.Text())
	}
}

func TestSend_HidesEchoedSecrets(t *testing.T) {
	mail := listen(t, quote)
	for _, how := range []string{"", "&auth=Plain", "&auth=OAuth2", "&auth=CRAMMD5"} {
		err := NewPoster().Send(t.Context(), model.Receiver{URL: "smtp://ops:hunter2@" + mail + "/?from=a@example.com&to=b@example.com" + how}, message())
		if want := "smtp://" + mail + ": login: it answered 535"; err == nil || err.Error() != want {
			t.Errorf("%s: got %v, want %s", how, err, want)
		}
	}
	web := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		conn, out, err := http.NewResponseController(w).Hijack()
		if err != nil {
			t.Error(err)
			return
		}
		fmt.Fprintf(out, "unrecognized: %s\r\n\r\n", r.RequestURI)
		out.Flush()
		conn.Close()
	}))
	defer web.Close()
	err := NewPoster().Send(t.Context(), model.Receiver{URL: web.URL + "/x1%2By2z", Secret: NewSecret()}, message())
	if err == nil || strings.Contains(err.Error(), "y2z") {
		t.Error(err)
	}
}

// Short parts of a URL that also occur in an error must not be redacted from it.
func TestSend_ReadableErrors(t *testing.T) {
	ends := make(chan struct{})
	web := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if strings.Contains(r.URL.Path, "/500") {
			w.WriteHeader(http.StatusInternalServerError)
			return
		}
		<-ends
	}))
	defer web.Close()
	defer close(ends)
	tls := httptest.NewTLSServer(http.NotFoundHandler())
	defer tls.Close()
	for url, want := range map[string]string{
		web.URL + "/500/": "it answered 500 Internal Server Error",
		web.URL + "/":     "no answer within ",
		"googlechat://" + strings.TrimPrefix(tls.URL, "https://") + "/?key=a&token=b":                    "its certificate is signed by a CA that this machine does not trust",
		"mattermost://" + strings.TrimPrefix(web.URL, "http://") + "/500/?disabletls=yes":                "it answered 500 Internal Server Error",
		"ntfy://" + strings.TrimPrefix(web.URL, "http://") + "/500/?scheme=http":                         "it answered 500 Internal Server Error",
		"smtp://" + strings.TrimPrefix(web.URL, "http://") + "/?from=a@example.com&to=b@example.com":     "no answer within ",
		strings.Replace(web.URL, "http:", "https:", 1):                                                   "it does not use TLS on this port",
		"smtp://" + strings.TrimPrefix(tls.URL, "https://") + "/?encryption=ImplicitTLS&from=a@x&to=b@x": "connect: its certificate is signed by a CA that this machine does not trust",
	} {
		r := model.Receiver{URL: url}
		if IsWebhook(r) {
			r.Secret = NewSecret()
		}
		ctx, stop := context.WithTimeout(t.Context(), PostLimit)
		if strings.Contains(want, "within") {
			stop()
			ctx, stop = context.WithTimeout(t.Context(), time.Second)
		}
		err := NewPoster().Send(ctx, r, message())
		stop()
		if err == nil || !strings.Contains(err.Error(), ": "+want) {
			t.Errorf("%s: got %v, want %s", url, err, want)
		}
	}
}

func TestCheck_NamesURLProblem(t *testing.T) {
	for url, want := range map[string]string{
		"https://hooks.example.com:99999/":                                    "url: port: expected 1 to 65535",
		"smtp://mail.example.com:99999/?from=a@example.com&to=b@example.com":  "url: port: expected 1 to 65535",
		"smtp://u:hunter2@x/?from=a@example.com&to=b@example.com&auth=Login":  "url: auth: expected one of None, Plain, CRAMMD5, Unknown, OAuth2",
		"smtp://u:hunter2@x/?from=a@example.com&to=b@example.com&timeout=1x2": "url: timeout: invalid value for smtp",
		"smtp://u:hunter2@x/?to=b@example.com":                                "url: from: it is missing",
		"smtp://u:hunter2@x/?from=b@example.com":                              "url: to: it is missing",
		"slack://hunter2":                                                     "url: invalid format for slack, see https://shoutrrr.nickfedor.com",
	} {
		r := model.Receiver{URL: url}
		if IsWebhook(r) {
			r.Secret = NewSecret()
		}
		if err := CheckReceiver(r); err == nil || err.Error() != want {
			t.Errorf("%s: got %v, want %s", url, err, want)
		}
	}
	err := CheckReceiver(model.Receiver{URL: "smtp://u:hunter?2@x/&from=a@example.com&to=b@example.com&from=b"})
	if err == nil || strings.Contains(err.Error(), "2@x") {
		t.Errorf("a password parsed as an option: %v", err)
	}
}
