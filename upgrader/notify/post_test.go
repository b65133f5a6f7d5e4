package notify

import (
	"encoding/base64"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"testing"

	"github.com/theseusd/theseus/model"
)

func message() model.Notice {
	return model.Notice{ID: "msg_1", Type: model.NoticeFailed, At: "2026-12-22T00:00:00Z", Text: "upgrade to 1.1.0 failed", About: model.NoticeData{Cluster: "c", To: "1.1.0"}}
}

// The values come from an example in the Standard Webhooks specification.
func TestSignature_SpecExample(t *testing.T) {
	key, err := keyOf("whsec_MfKQ9r8GKYqrTwjUPD8ILPZIo2LaLaSw")
	if err != nil {
		t.Fatal(err)
	}
	got := signature(key, "msg_p5jXN8AQM9LWM0D4loKWxJek", "1614265330", []byte(`{"test": 2432232314}`))
	if want := "v1,g0hM9SsE+OTPJTGt/tmIKtSyZlE3uFJELVlNIOLJ1OE="; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestWebhook_SignedMessage(t *testing.T) {
	secret := NewSecret()
	key, err := keyOf(secret)
	if err != nil {
		t.Fatal(err)
	}
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		if want := signature(key, "msg_1", r.Header.Get("Webhook-Timestamp"), body); r.Header.Get("Webhook-Id") != "msg_1" || r.Header.Get("Webhook-Signature") != want {
			t.Errorf("headers = %v", r.Header)
		}
		if !strings.Contains(string(body), `"needsOperator":false`) {
			t.Errorf("needsOperator is missing: %s", body)
		}
		var got webhookBody
		if err := json.Unmarshal(body, &got); err != nil || got.Type != model.NoticeFailed || got.Data.To != "1.1.0" || got.Data.Text == "" {
			t.Errorf("%s: %v", body, err)
		}
		w.WriteHeader(http.StatusNoContent)
	}))
	defer s.Close()
	if err := NewPoster().Send(t.Context(), model.Receiver{URL: s.URL, Secret: secret}, message()); err != nil {
		t.Error(err)
	}
}

func TestWebhook_Requires2xx(t *testing.T) {
	for _, status := range []int{302, 400, 500} {
		s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			w.Header().Set("Location", "/elsewhere")
			w.WriteHeader(status)
		}))
		err := NewPoster().Send(t.Context(), model.Receiver{URL: s.URL, Secret: NewSecret()}, message())
		s.Close()
		if err == nil || !strings.Contains(err.Error(), fmt.Sprint(status)) {
			t.Errorf("%d: %v", status, err)
		}
	}
}

// TestMain routes all non-local requests to a proxy that refuses them and echoes their URL.
func TestMain(m *testing.M) {
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		http.Error(w, "no way to "+r.Host+r.URL.String(), http.StatusForbidden)
	}))
	os.Setenv("HTTPS_PROXY", proxy.URL)
	os.Setenv("HTTP_PROXY", proxy.URL)
	code := m.Run()
	proxy.Close()
	os.Exit(code)
}

func TestSend_NoSecretsInErrors(t *testing.T) {
	secret := base64.StdEncoding.EncodeToString([]byte(strings.Repeat("k", 32)))
	tried := map[string]bool{}
	for _, u := range []string{
		"https://user:hunter2hunter2@hooks.example.com/services/T0000SECRET/B000SECRET?key=q0SECRET",
		"http://hooks.example.com/T0000SECRET",
		"discord://tokenSECRET@123456789",
		"googlechat://chat.googleapis.com/v1/spaces/FOO/messages?key=keySECRET&token=bazSECRET",
		"gotify://gotify.example.com/ASECRETaSECRETa",
		"mattermost://mattermost.example.com/tokenSECRET",
		"ntfy://user:hunter2SECRET@ntfy.example.com/topicSECRET",
		"opsgenie://api.opsgenie.com/eb243592-SECRET-4ba2",
		"pagerduty://events.pagerduty.com/eb243592eb243592eb243592eb243592",
		"rocketchat://rocketchat.example.com/tokenaSECRET/tokenbSECRET",
		"slack://hook:T0SECRETT-B0SECRETB-XXXXXXXXXXXXXXXXXXSECRET@webhook",
		"smtp://user:hunter2SECRET@127.0.0.1:1/?from=a@example.com&to=b@example.com",
	} {
		r := model.Receiver{URL: u}
		if IsWebhook(r) {
			r.Secret = secret
		}
		if err := CheckReceiver(r); err != nil {
			t.Errorf("%s: %v", u, err)
		}
		err := NewPoster().Send(t.Context(), r, message())
		if err == nil {
			t.Errorf("%s: Send succeeded without a reachable receiver", u)
			continue
		}
		tried[strings.SplitN(u, ":", 2)[0]] = true
		if text := err.Error() + ReceiverPlace(r); strings.Contains(text, "SECRET") || strings.Contains(text, "hunter2") || strings.Contains(text, "eb243592") || strings.Contains(text, secret) {
			t.Errorf("%s: %s", u, text)
		}
		t.Log(err)
	}
	for name := range services() {
		if !tried[name] {
			t.Errorf("%s was not tried", name)
		}
	}
}

func TestCheck_InvalidReceivers(t *testing.T) {
	for _, r := range []model.Receiver{{}, {URL: "hooks.example.com/x"}, {URL: "https:///x"}, {URL: "https://x/", Secret: "short"}, {URL: "telegram://x@telegram?chats=x"}, {URL: "slack://x"}, {URL: "https://[x"},
		{URL: "slack://hook:T0SECRETT-B0SECRETB-XXXXXXXXXXXXXXXXXXSECRET@webhook", Secret: NewSecret()}} {
		if CheckReceiver(r) == nil {
			t.Errorf("%+v was accepted", r)
		}
	}
}
