package shell

import (
	"errors"
	"strings"
	"testing"
	"time"
)

func TestMask_LoginsAndSpellings(t *testing.T) {
	for _, c := range []struct{ pair, text, want string }{
		{"DB_DSN=app:Winter7@tcp(db:3306)/app", "denied for app with Winter7", "denied for app with ***"},
		{"DB_DSN=app:W@nter/7@tcp(db:3306)/app", "W@nter/7", "***"},
		{"URL=postgres://app:W@nter7@db/app", "W@nter7 postgres", "*** postgres"},
		{"URL=postgres://app:W%40nter7@db/app", "W@nter7", "***"},
		{"DB_PASSWORD=it's 7", `'it'\''s 7' it%27s+7`, "'***' ***"},
		{"REDIS_PASSWORD=null", "column is null", "column is null"},
		{"MAIL_PASSWORD=(null)", "(null)", "(null)"},
		{"API_TOKEN=None", "got None", "got None"},
		{"REQUIRE_PASSWORD=true", "true", "true"},
		{"DB_PASSWORD= ", "a b", "a b"},
		{"PASSWORD_MIN_LENGTH=8", "exit 8", "exit 8"},
		{"DB_PASSWORD=1234", "pin 1234", "pin ***"},
		{"DB_PASSWORD=null7", "null7", "***"},
		{"IMAGE=shop:1.2@sha256:0a1b", "shop 1.2", "shop 1.2"},
	} {
		if got := (Env{c.pair}).Mask(c.text); got != c.want {
			t.Errorf("with %s: got %q, want %q", c.pair, got, c.want)
		}
	}
}

func TestMask_FileWithByteOrderMark(t *testing.T) {
	env, _ := ReadUnitEnv(envFile(t, "\ufeffPASSWORD=hunter2\nTOKEN=tiger\n", 0o600))
	if got := env.Mask("hunter2 tiger"); got != "*** ***" {
		t.Errorf("got %q", got)
	}
}

func TestSecretsOfFile(t *testing.T) {
	for file, want := range map[string]string{
		"tiger\n":                           "db: *** {",
		"[db]\npassword = tiger\n":          "db: *** {",
		"{\n \"password\": \"tiger\",\n}\n": "db: *** {",
		"db:5432:shop:app:tiger\n":          "db: *** {",
		"\n":                                "db: tiger {",
	} {
		if got := SecretsOfFile([]byte(file)).Mask("db: tiger {"); got != want {
			t.Errorf("with %q: got %q, want %q", file, got, want)
		}
	}
}

func TestRun_WithholdsOutputIfSecretsAreUnknown(t *testing.T) {
	o := Run(t.Context(), Command{Name: "check", Line: "echo tiger >&2; exit 1", Timeout: 5 * time.Minute,
		Hidden: func() (Env, error) { return nil, errors.New("no bus") }})
	if strings.Contains(o.Failure+o.Stderr, "tiger") || !strings.Contains(o.Failure, "no bus") {
		t.Errorf("got %+v", o)
	}
}
