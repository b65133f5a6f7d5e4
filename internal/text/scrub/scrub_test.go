package scrub

import (
	"encoding/base64"
	"encoding/json"
	"net/url"
	"strings"
	"testing"
)

func TestText_MasksSecretFormats(t *testing.T) {
	const key = "MIGHAgEAMBMGByqGSM49AgEGCCqGSM49AwEHBG0wawIBAQQgx7Yh2kPq0ZsLw9Tn"
	for _, c := range [][2]string{
		{"dial https://bob:p@ss@proxy.example:3128: refused", "dial https://***@proxy.example:3128: refused"},
		{"POST https://hooks.example/services/T0/B0/xyz failed", "POST https://hooks.example/*** failed"},
		{`Get "https://n1:8092/api/v3/events?token=abc": EOF`, `Get "https://n1:8092/api/v3/events?***": EOF`},
		{"smtp://u:pw@mail:25/?from=a", "smtp://***@mail:25/?***"},
		{"next=https%3A%2F%2Fu%3Apw%40host", "next=***"},
		{"+ PGPASSWORD='a b' psql", "+ PGPASSWORD=*** psql"},
		{"join-token: abc", "join-token: ***"},
		{`{"password":"a\"b","user":"x"}`, `{"password":***,"user":"x"}`},
		{"mysql --password hunter2 db", "mysql --password *** db"},
		{"+ migrate mysql 'app:p@ss/1@tcp(db:3306)/app' up", "+ migrate mysql 'app:***@tcp(db:3306)/app' up"},
		{"app:hunter2@db.service.consul:5432", "app:***@db.service.consul:5432"},
		{"requirepass hunter2", "requirepass ***"},
		{"redis-cli -p 1 -a hunter2 ping", "redis-cli -p 1 -a *** ping"},
		{"curl -u bob:hunter2 x", "curl -u bob:*** x"},
		{"etcdctl --user=root:hunter2", "etcdctl --user=root:***"},
		{"ALTER ROLE x PASSWORD 'hunter2';", "ALTER ROLE x PASSWORD ***;"},
		{"sent Bearer abcdefgh.ijk", "sent Bearer ***"},
		{"hash $argon2id$v=19$m=1$c2FsdA$aGFzaA end", "hash *** end"},
		{"a 0f3c.ABCDEFGHIJKLMNOPQRSTUVWX27 b", "a 0f3c.*** b"},
		{"a -----BEGIN EC PRIVATE KEY-----\nshort\n-----END EC PRIVATE KEY----- b", "a *** b"},
		{"a -----BEGIN PRIVATE KEY----- cut", "a ***"},
		{"…: cut== -----END PRIVATE KEY----- b", "…: *** b"},
		{"cut: " + key, "cut: ***"},
	} {
		if got := New(nil).Text(c[0]); got != c[1] {
			t.Errorf("%q: got %q, want %q", c[0], got, c[1])
		}
	}
}

func TestText_KeepsOrdinaryText(t *testing.T) {
	for _, text := range []string{
		"sha256:" + strings.Repeat("0a1b", 16), "https://n1.example.com:8092", "/var/lib/theseus/state/g12-ABCDEFGHIJKLMNOPQRSTUVWX27/records.db",
		"pull nginx:1.27@sha256:0a1b", "n1:postgresql@15-main.service has failed", "write to mailto:ann@example.com",
		"the initial password was changed; removing its file", "journalctl -u theseusd", "/home/JaneDoe/MyProjects/TheseusLab/PostHooks/LoadBalancer", "n2: post hook /etc/theseus/post: exit status 1",
	} {
		if got := New([]string{"", "n2", "1"}).Text(text); got != text {
			t.Errorf("%q became %q", text, got)
		}
	}
}

func TestText_MasksEncodedKnownSecrets(t *testing.T) {
	const secret = `corr/ect "h+rse&`
	s := New([]string{secret})
	for _, text := range []string{secret, url.QueryEscape(secret), url.PathEscape(secret)} {
		if got := s.Text("a " + text + " b"); got != "a *** b" {
			t.Errorf("%q became %q", text, got)
		}
	}
	for _, user := range []string{"", "u:", "us:", "usr:"} {
		encoded := base64.StdEncoding.EncodeToString([]byte(user + secret))
		if got := s.Text(encoded); !strings.Contains(got, Mask) || len(got) > 15 {
			t.Errorf("%q became %q", encoded, got)
		}
	}
	raw, _ := json.Marshal(map[string][]string{"lines": {"a " + secret, `token="x`, "b"}})
	if got := string(s.JSON(raw)); got != `{"lines":["a ***","token=***","b"]}` {
		t.Errorf("JSON: %s", got)
	}
}
