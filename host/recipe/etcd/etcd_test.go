package etcd

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/Masterminds/semver/v3"

	"github.com/theseusd/theseus/host/recipe"
	"github.com/theseusd/theseus/host/recipe/driver"
)

// wantError checks that err has a text, or is nil for "".
func wantError(t *testing.T, name string, err error, text string) {
	t.Helper()
	if (err == nil) != (text == "") || err != nil && !strings.Contains(err.Error(), text) {
		t.Errorf("%s: got %v, want %q", name, err, text)
	}
}

func TestSettings_URL(t *testing.T) {
	file := filepath.Join(t.TempDir(), "etcd.yaml")
	wantError(t, "write", os.WriteFile(file, []byte("listen-client-urls: https://10.0.0.3:3\r\nclient-transport-security:\r\n  trusted-ca-file: ca.pem\r\n"), 0o644), "")
	env := []string{"ETCD_LISTEN_CLIENT_URLS=unix://s:1,http://0.0.0.0:1"}
	for _, c := range []struct {
		running, next  recipe.Process
		override, want string
	}{
		{want: "http://127.0.0.1:2379 "},
		{next: recipe.Process{Env: env}, want: "http://127.0.0.1:1 "},
		{next: recipe.Process{Env: env}, override: "http://n1:9/", want: "http://n1:9 "},
		{next: recipe.Process{Env: env}, running: recipe.Process{Args: []string{"etcd", "-listen-client-urls=https://[::]:2"}}, want: "https://[::1]:2 "},
		{running: recipe.Process{Args: []string{"etcd", "--config-file", file}, Env: env, Dir: "/srv"}, want: "https://10.0.0.3:3 /srv/ca.pem"},
	} {
		getenv := func(key string) string { return map[string]string{"URL": c.override}[key] }
		s, err := readSettings(driver.NewInstance(recipe.Launch{Running: c.running, Next: c.next}, getenv, nil))
		if got := s.url + " " + s.tls.CA; err != nil || got != c.want {
			t.Errorf("got %q, %v; want %q", got, err, c.want)
		}
	}
}

func TestKeepsQuorum(t *testing.T) {
	up, down := member{}, member{trouble: errors.New("down")}
	for i, c := range []struct {
		others []member
		want   string
	}{
		{[]member{up}, "with 2 voter(s)"},
		{[]member{up, up}, ""},
		{[]member{up, down}, "only 1 of 3"},
		{[]member{up, up, down}, "only 2 of 4"},
		{[]member{up, up, up, down}, ""},
	} {
		wantError(t, fmt.Sprint(i), keepsQuorum(c.others, ""), c.want)
	}
}

func TestCheckStep(t *testing.T) {
	for _, c := range []struct {
		from, to string
		auth     bool
		v2, want string
	}{
		{"3.4.23", "3.4.30", true, "true", ""},
		{"3.5.16", "3.4.23", true, "", ""},
		{"3.4.23", "3.5.16", false, "true", ""},
		{"3.4.23", "3.5.16", true, "", "auth disable"},
		{"3.4.23", "3.6.4", false, "", "upgrade to 3.5 first"},
		{"3.5.25", "3.6.4", false, "", "upgrade to 3.5.26"},
		{"3.5.26", "3.6.4", true, "false", ""},
		{"3.5.26", "3.6.4", false, "true", "no v2 API"},
		{"3.6.10", "3.7.0", false, "", "upgrade to 3.6.11"},
	} {
		err := checkStep(semver.MustParse(c.from), semver.MustParse(c.to), func(string) driver.Found { return driver.Found{Value: c.v2} }, func() bool { return c.auth })
		wantError(t, c.from+" to "+c.to, err, c.want)
	}
}
