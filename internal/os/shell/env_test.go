package shell

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func envFile(t *testing.T, text string, mode os.FileMode) string {
	path := filepath.Join(t.TempDir(), "env")
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil || os.Chmod(path, mode) != nil {
		t.Fatal(err)
	}
	return path
}

func TestReadEnv(t *testing.T) {
	for _, c := range []struct{ text, want, warning string }{
		{"# c\n; d\n\n A = b c \r\nE=\n", "A=b c|E=", ""},
		{"A=it's $x # no comment", "A=it's $x # no comment", ""},
		{"\ufeffA=1\n\ufeffB=2", "A=1|B=2", ""},
		{"\xff\xfeA\x00=\x001\x00", "A=1", ""},
		{`A="a \"b\" \n" 'c\'` + "\nB=1", `A=a "b" \nc\|B=1`, ""},
		{"A=one \\\ntwo\nB='x\ny'\nC=a\\ ", "A=one two|B=x\ny|C=a ", ""},
		{"A=1\rB=2\nC=3\\", "A=1|B=2|C=3", ""},
		{"# caf\xe9\nA=1", "A=1", ""},
		{"A=1\n\nhunter2\nB=2", "A=1|B=2", "line 3: this line is skipped"},
		{"[Service]\nA=1", "A=1", "line 1: this line is skipped"},
		{"export A='hunter2\nB=2'\n1C=3\nD-E=4\n=5\nF=6", "F=6", "line 1: this line is skipped: write KEY=value, with nothing (such as export)"},
		{"A=1\nB='hunter2\nC=3\n", "A=1|B=hunter2\nC=3\n", "line 2: the value lacks its closing quote"},
		{"# a \\\nA=1", "A=1", "line 1: the comment ends here"},
		{"A=1\nB=hunter2\xe9", "line 2: the value of B is not UTF-8", ""},
		{"A=hunter2\x00", "line 1, column 10: it is UTF-16 or binary data", ""},
	} {
		path := envFile(t, c.text, 0o600)
		env, err := ReadEnv(path)
		if err == nil && strings.Join(env, "|") != c.want || err != nil && (!strings.Contains(err.Error(), c.want) || strings.Contains(err.Error(), "hunter2")) {
			t.Errorf("%q: got %q, %v, want %q", c.text, env, err, c.want)
		}
		if got := strings.Join(EnvWarnings(path), "\n"); (got == "") != (c.warning == "") || !strings.Contains(got, c.warning) || strings.Contains(got, "hunter2") {
			t.Errorf("%q: warned of %q, want %q", c.text, got, c.warning)
		}
	}
}

func TestReadUnitEnv_AsSystemd(t *testing.T) {
	for text, want := range map[string]string{
		"\ufeffA=hunter2":                   "line 1: a byte-order mark makes systemd drop this variable",
		"A=1\n\ufeffB=hunter2":              "line 2: a byte-order mark",
		"\ufeff# c\nA=1":                    "A=1",
		"\xff\xfeA\x00=\x001\x00":           "it is UTF-16 or binary data",
		"A=one \\\r\ntwo\r\nB='x\r\ny'\r\n": "A=one |B=x\r\ny",
	} {
		env, err := ReadUnitEnv(envFile(t, text, 0o600))
		got := strings.Join(env, "|")
		if err != nil {
			got = err.Error()
		}
		if !strings.Contains(got, want) || strings.Contains(got, "hunter2") {
			t.Errorf("%q: got %q, want %q", text, got, want)
		}
	}
}

func TestEnvWarnings_WorldReadableSecrets(t *testing.T) {
	for _, c := range []struct {
		text  string
		mode  os.FileMode
		warns bool
	}{
		{"REDISCLI_AUTH=hunter2", 0o644, true},
		{"URL=postgres://me:hunter2@db", 0o604, true},
		{"REDISCLI_AUTH=hunter2", 0o640, false},
		{"REDISCLI_AUTH=\nETCDCTL_KEY=/etc/etcd/client.key", 0o644, false},
	} {
		if got := strings.Join(EnvWarnings(envFile(t, c.text, c.mode)), ""); strings.Contains(got, "every user can read the secrets") != c.warns {
			t.Errorf("%+v: %q", c, got)
		}
	}
}

func FuzzParseEnv(f *testing.F) {
	f.Add("# c\\\nA = \"b\\\" \" 'c' d\\\n e \nexport B='\n")
	f.Add(`A="\`)
	f.Fuzz(func(t *testing.T, text string) {
		env, _, err := parseEnv(text)
		if err != nil {
			return
		}
		for _, pair := range env {
			if key, _, _ := strings.Cut(pair, "="); !validKey.MatchString(key) || strings.Contains(pair, "\x00") {
				t.Errorf("no process can have %q", pair)
			}
		}
	})
}
