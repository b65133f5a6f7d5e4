package notify

import (
	"bytes"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/theseusd/theseus/model"
)

// httpReceivers has a URL for each kind of receiver that is reached by HTTP.
var httpReceivers = []string{
	"https://hooks.example.com/theseus",
	"discord://token@123456789",
	"googlechat://chat.example.com/v1/spaces/FOO/messages?key=a&token=b",
	"gotify://gotify.example.com/Aaaaaaaaaaaaaaa",
	"mattermost://mattermost.example.com/token",
	"ntfy://ntfy.example.com/topic",
	"opsgenie://opsgenie.example.com/key",
	"pagerduty://pagerduty.example.com/eb243592eb243592eb243592eb243592",
	"rocketchat://rocketchat.example.com/a/b",
	"slack://hook:T00000000-B00000000-XXXXXXXXXXXXXXXXXXXXXXXX@webhook",
	"slack://xoxb:123456789012-1234567890123-XXXXXXXXXXXXXXXXXXXXXXXX@C001",
}

type answering func(r *http.Request) (status int, header http.Header, body string)

func (a answering) RoundTrip(r *http.Request) (*http.Response, error) {
	status, header, body := a(r)
	return &http.Response{StatusCode: status, Header: header, Body: io.NopCloser(strings.NewReader(body)), Request: r}, nil
}

func sendTo(t *testing.T, url string, answer answering) error {
	p, r := NewPoster(), model.Receiver{URL: url}
	p.client.Transport = answer
	if IsWebhook(r) {
		r.Secret = NewSecret()
	}
	return p.Send(t.Context(), r, message())
}

func TestSend_Accepted(t *testing.T) {
	for _, url := range httpReceivers {
		var sent []byte
		err := sendTo(t, url, func(r *http.Request) (int, http.Header, string) {
			sent, _ = io.ReadAll(r.Body)
			if r.URL.Host == "hooks.slack.com" {
				return http.StatusOK, http.Header{}, "ok"
			}
			return http.StatusOK, http.Header{}, `{"ok":true}`
		})
		scheme, _, _ := strings.Cut(url, ":")
		key := map[string]string{"pagerduty": `"dedup_key":"msg_1"`, "opsgenie": `"alias":"msg_1"`}[scheme]
		if err != nil || !bytes.Contains(sent, []byte(message().Text)) || !bytes.Contains(sent, []byte(key)) {
			t.Errorf("%s got %s: %v", url, sent, err)
		}
	}
}

func TestSend_RedirectToLogin(t *testing.T) {
	for _, url := range httpReceivers {
		for _, redirect := range []int{http.StatusFound, http.StatusTemporaryRedirect} {
			err := sendTo(t, url, func(r *http.Request) (int, http.Header, string) {
				if r.URL.Path == "/login" {
					return http.StatusOK, http.Header{}, ""
				}
				return redirect, http.Header{"Location": {"/login"}}, ""
			})
			if err == nil || !strings.Contains(err.Error(), "it answered "+status(redirect)) {
				t.Errorf("%s: %v", url, err)
			}
		}
	}
}

func TestSend_RedirectToHTTPS(t *testing.T) {
	err := sendTo(t, "ntfy://ntfy.example.com/topic?scheme=http", func(r *http.Request) (int, http.Header, string) {
		if r.URL.Scheme == "https" {
			return http.StatusOK, http.Header{}, "{}"
		}
		return http.StatusPermanentRedirect, http.Header{"Location": {"https://ntfy.example.com/topic"}}, ""
	})
	if err != nil {
		t.Error(err)
	}
}

func TestSend_RetryAfter(t *testing.T) {
	for _, url := range httpReceivers {
		requests := 0
		err := sendTo(t, url, func(*http.Request) (int, http.Header, string) {
			requests++
			return http.StatusTooManyRequests, http.Header{"Retry-After": {"120"}}, ""
		})
		if RetryAfter(err) != 2*time.Minute || requests != 1 {
			t.Errorf("%s: wait %s after %d requests: %v", url, RetryAfter(err), requests, err)
		}
	}
	now := time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
	if got := retryAfter(http.Header{"Retry-After": {"Thu, 01 Jan 2026 00:10:00 GMT"}}, now); got != 10*time.Minute {
		t.Errorf("a date ten minutes ahead gives %s", got)
	}
}

// TestMain sets a proxy that refuses every request.
func TestSend_Proxy(t *testing.T) {
	for _, url := range httpReceivers[1:] {
		if err := NewPoster().Send(t.Context(), model.Receiver{URL: url}, message()); err == nil || !strings.Contains(err.Error(), "the proxy answered 403 Forbidden (through the proxy 127.0.0.1:") {
			t.Errorf("%s: %v", url, err)
		}
	}
}

func TestSend_EndOfTroubleResolvesAlert(t *testing.T) {
	const pagerduty, opsgenie = "pagerduty://pagerduty.example.com/eb243592eb243592eb243592eb243592?dedup_key=own", "opsgenie://opsgenie.example.com/key?alias=own"
	for _, c := range []struct {
		url, id string
		want    []string
	}{
		{pagerduty, "msg_down", []string{`"event_action":"trigger"`, `"dedup_key":"msg_down"`}},
		{pagerduty, "msg_up", []string{`"event_action":"resolve"`, `"dedup_key":"msg_down"`}},
		{opsgenie, "msg_down", []string{"/v2/alerts {", `"alias":"msg_down"`}},
		{opsgenie, "msg_up", []string{"/v2/alerts/msg_down/close?identifierType=alias {"}},
	} {
		p, sent := NewPoster(), ""
		p.client.Transport = answering(func(r *http.Request) (int, http.Header, string) {
			body, _ := io.ReadAll(r.Body)
			sent = r.URL.RequestURI() + " " + string(body)
			return http.StatusAccepted, http.Header{}, "{}"
		})
		err := p.Send(t.Context(), model.Receiver{URL: c.url}, model.Notice{ID: c.id, Text: "text", About: model.NoticeData{Trouble: "msg_down"}})
		for _, want := range c.want {
			if err != nil || !strings.Contains(sent, want) {
				t.Errorf("%s: sent %s, want %s: %v", c.id, sent, want, err)
			}
		}
	}
}
