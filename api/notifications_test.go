package api

import (
	"encoding/json"
	"strings"
	"testing"
)

func TestReceiver_SecretShownOnce(t *testing.T) {
	m := memberWithUsers(t)
	const hook = "/api/v3/notifications/ops"
	put := func(body string) (secret string) {
		t.Helper()
		var made receiverResponse
		if err := json.Unmarshal(m.want(t, "PUT", hook, body, 200, "").Body.Bytes(), &made); err != nil {
			t.Fatal(err)
		}
		return made.Secret
	}
	first := put(`{"url":"https://user:hunter2@hooks.example.com/T0SECRET?x=SECRET"}`)
	if !strings.HasPrefix(first, "whsec_") {
		t.Errorf("the key is %q", first)
	}
	if again := put(`{"url":"https://hooks.example.com/T0SECRET","events":["upgrade.failed"]}`); again != "" {
		t.Errorf("a receiver with a key was given a new one: %q", again)
	}
	m.want(t, "PUT", "/api/v3/notifications/chat", `{"url":"slack://hook:T0SECRETT-B0SECRETB-XXXXXXXXXXXXXXXXXXSECRET@webhook"}`, 200, "")
	for _, path := range []string{"/api/v3/notifications", "/api/v3/audit", "/api/v3/info", "/api/v3/system/consensus/fullstate", "/api/v3/logs"} {
		got := m.want(t, "GET", path, "", 200, "").Body.String() + m.as(t, passwordOf("operator", "operatoroperator"), "GET", path, "", 200)
		if strings.Contains(got, "SECRET") || strings.Contains(got, "hunter2") || strings.Contains(got, first) {
			t.Errorf("%s: %s", path, got)
		}
	}
	m.want(t, "DELETE", hook, "", 200, "")
	m.want(t, "DELETE", hook, "", 404, "")
}

func TestReceiver_Invalid(t *testing.T) {
	m := memberWithUsers(t)
	for body, says := range map[string]string{
		`{"url":"nonsense://SECRET"}`:                              "url",
		`{"url":"https://x.example.com/SECRET","secret":"SECRET"}`: "secret",
		`{"url":"https://x.example.com/","events":["all"]}`:        "events",
		`{}`: "url",
	} {
		if got := m.want(t, "PUT", "/api/v3/notifications/ops", body, 422, "").Body.String(); !strings.Contains(got, says) || strings.Contains(got, "SECRET") {
			t.Errorf("%s: %s", body, got)
		}
	}
	if got := m.want(t, "GET", "/api/v3/notifications", "", 200, "").Body.String(); strings.TrimSpace(got) != "[]" {
		t.Errorf("there is %s", got)
	}
}
