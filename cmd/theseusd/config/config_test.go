package config

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/spf13/pflag"
)

// settings loads a configuration from a command line, an environment and a file.
func settings(t *testing.T, args []string, env map[string]string, file string) (Config, error) {
	t.Helper()
	path := filepath.Join(t.TempDir(), "config.yaml")
	if err := os.WriteFile(path, []byte(file), 0o600); err != nil {
		t.Fatal(err)
	}
	f := pflag.NewFlagSet("theseusd", pflag.ContinueOnError)
	DefineFlags(f)
	if err := f.Parse(append([]string{"--config", path}, args...)); err != nil {
		t.Fatal(err)
	}
	return Load(f, func(name string) (string, bool) { v, there := env[name]; return v, there })
}

func TestLoad_Precedence(t *testing.T) {
	file := "data-dir: /from/file\nname: file\nlisten: 127.0.0.9:1\ntrusted-key: [a, b]\nallow-unsigned: true\n"
	env := map[string]string{"THESEUS_DATA_DIR": "/from/env", "THESEUS_NAME": "env"}
	got, err := settings(t, []string{"--data-dir", "/from/flag"}, env, file)
	if err != nil {
		t.Fatal(err)
	}
	want := Config{
		DataDir: "/from/flag", Name: "env", Listen: "127.0.0.9:1", RaftListen: "127.0.0.9:8093", Advertise: "127.0.0.9",
		TrustedKeys: []string{"a", "b"}, CORSOrigins: []string{}, AllowUnsigned: true, Restart: "exec", Traces: Traces{Ratio: 1}, LogLevel: "info", LogFormat: "text",
		TroubleGrace: 2 * time.Minute, DataDirGiven: true,
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Error(diff)
	}
}

// This test also shows that an empty configuration file is accepted.
func TestLoad_ListInEnvironment(t *testing.T) {
	got, err := settings(t, nil, map[string]string{"THESEUS_TRUSTED_KEY": "a,b"}, "")
	if diff := cmp.Diff([]string{"a", "b"}, got.TrustedKeys); err != nil || diff != "" {
		t.Error(diff, err)
	}
}

func TestLoad_InvalidSetting(t *testing.T) {
	for name, c := range map[string]struct {
		args []string
		env  map[string]string
		file string
		word string
	}{
		"unknown setting in the file": {file: "listn: x\n", word: `"listn"`},
		"bad value in the file":       {file: "allow-unsigned: perhaps\n", word: "line 1"},
		"bad value in the environment": {env: map[string]string{"THESEUS_ALLOW_UNSIGNED": "perhaps"},
			file: "name: x\n", word: "THESEUS_ALLOW_UNSIGNED"},
		"an address without a port":    {args: []string{"--listen", "localhost"}, file: "name: x\n", word: `"localhost"`},
		"unknown restart mode":         {args: []string{"--restart", "reboot"}, file: "name: x\n", word: `"reboot"`},
		"a collector without a scheme": {args: []string{"--trace-endpoint", "collector:4318"}, file: "name: x\n", word: "--trace-endpoint"},
		"ratio above 1":                {file: "trace-ratio: 10\n", word: "--trace-ratio 10"},
		"an origin with a path":        {file: "cors-origin: ['*', 'https://tools.example/x']\n", word: `--cors-origin "https://tools.example/x"`},
		"wildcard origin":              {file: "cors-origin: ['https://*.example']\n", word: `"https://*.example"`},
	} {
		_, err := settings(t, c.args, c.env, c.file)
		if err == nil || !strings.Contains(err.Error(), c.word) {
			t.Errorf("%s: got %v, want it to contain %s", name, err, c.word)
		}
	}
}

func TestLoad_TraceCollector(t *testing.T) {
	const flag, all, traces = "THESEUS_TRACE_ENDPOINT", "OTEL_EXPORTER_OTLP_ENDPOINT", "OTEL_EXPORTER_OTLP_TRACES_ENDPOINT"
	for _, c := range []struct {
		env  map[string]string
		want string
	}{
		{nil, ""},
		{map[string]string{all: "http://all:4318/"}, "http://all:4318/v1/traces"},
		{map[string]string{all: "http://all:4318", traces: "http://traces/in"}, "http://traces/in"},
		{map[string]string{all: "http://all:4318", traces: "http://traces/in", flag: "https://own/a"}, "https://own/a/v1/traces"},
	} {
		got, err := settings(t, nil, c.env, "")
		if err != nil || got.Traces.URL != c.want {
			t.Errorf("%v: %q, want %q; %v", c.env, got.Traces.URL, c.want, err)
		}
	}
	got, err := settings(t, nil, map[string]string{all: "http://all", "OTEL_EXPORTER_OTLP_HEADERS": "Authorization=Bearer%20x, a=b"}, "")
	if err != nil || got.Traces.Header.Get("Authorization") != "Bearer x" || got.Traces.Header.Get("A") != "b" {
		t.Errorf("headers: %v, %v", got.Traces.Header, err)
	}
}

// Hook paths must be absolute: hooks run from another directory, also after a re-execution.
func TestLoad_Hooks(t *testing.T) {
	here := t.TempDir()
	t.Chdir(here)
	file := filepath.Join(here, "config.yaml")
	if err := os.WriteFile(file, []byte("post-hook: back\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	f := pflag.NewFlagSet("theseusd", pflag.ContinueOnError)
	DefineFlags(f)
	if err := f.Parse([]string{"--config", file}); err != nil {
		t.Fatal(err)
	}
	env := func(name string) (string, bool) { return "./out", name == "THESEUS_DRAIN_HOOK" }
	c, err := Load(f, env)
	if err != nil {
		t.Fatal(err)
	}
	if c.DrainHook != filepath.Join(here, "out") || c.PostHook != filepath.Join(here, "back") || c.CLIPath != "" {
		t.Errorf("the hooks are %q and %q, the CLI %q", c.DrainHook, c.PostHook, c.CLIPath)
	}
}

func TestLoad_YAMLForms(t *testing.T) {
	for _, c := range []struct {
		file string
		want []string // trusted keys, then the name
		word string   // expected in the error
	}{
		{file: "---\nname: a\n", want: []string{"a"}},
		{file: "\ufeffname: a\r\ntrusted-key:\r\n- k\r\n", want: []string{"k", "a"}},
		{file: "name: &n a\ntrusted-key: [*n, b]\n", want: []string{"a", "b", "a"}},
		{file: "trusted-key: &k [a, b]\nname: n\n", want: []string{"a", "b", "n"}},
		{file: "trusted-key:\nname: n\n", want: []string{"n"}},
		{file: "# nothing\n", want: []string{"host"}},
		{file: "null\n", want: []string{"host"}},
		{file: "name: a\n---\nname: b\n", word: "second document"},
		{file: "name: a\nlisten: x:1\nname: b\n", word: `line 3: "name" is set on line 1 already`},
		{file: "name: [a, b]\n", word: "line 1: name: expected one value, not a list"},
		{file: "name: {a: b}\n", word: "line 1: name: expected a value"},
		{file: "trusted-key: [[a]]\n", word: "trusted-key: expected a value"},
		{file: "log:\n  level: debug\n", word: `there is no setting "log"`},
		{file: "<<: {name: a}\n", word: `there is no setting "<<"`},
		{file: "config: other.yaml\n", word: `there is no setting "config"`},
		{file: "- name: a\n", word: "expected lines such as"},
		{file: "name: 'a\n", word: "config.yaml"},
	} {
		got, err := settings(t, nil, nil, c.file)
		if c.word != "" {
			if err == nil || !strings.Contains(err.Error(), c.word) {
				t.Errorf("%q: error %v lacks %q", c.file, err, c.word)
			}
			continue
		}
		if host, _ := os.Hostname(); got.Name == host {
			got.Name = "host"
		}
		if diff := cmp.Diff(c.want, append(got.TrustedKeys, got.Name)); err != nil || diff != "" {
			t.Errorf("%q: %v %s", c.file, err, diff)
		}
	}
}

func TestLoad_BracketedIPv6(t *testing.T) {
	for given, want := range map[string]string{
		"[2001:db8::1]": "2001:db8::1", "2001:db8::1": "2001:db8::1", "host": "host", "192.0.2.1": "192.0.2.1",
		"": "::1", "host:8092": "", "[host]": "", "[::1": "", "[::1]:8092": "", "[192.0.2.1]": "",
	} {
		c, err := settings(t, []string{"--advertise", given, "--listen", "[::1]:8092"}, nil, "")
		if want == "" && err == nil || want != "" && (err != nil || c.Advertise != want || c.RaftListen != "[::1]:8093") {
			t.Errorf("%q: got %q, %q, %v", given, c.Advertise, c.RaftListen, err)
		}
	}
}

func TestReadToken_TrailingNewline(t *testing.T) {
	for _, end := range []string{"", "\n", "\r\n"} {
		file := filepath.Join(t.TempDir(), "token")
		if err := os.WriteFile(file, []byte("secret"+end), 0o600); err != nil {
			t.Fatal(err)
		}
		c, err := settings(t, []string{"--join-token-file", file}, map[string]string{"THESEUS_JOIN_TOKEN": "secret" + end}, "")
		if err != nil || c.JoinToken != "secret" {
			t.Errorf("in the environment: %q, %v", c.JoinToken, err)
		}
		if err := c.ReadToken(); err != nil || c.JoinToken != "secret" {
			t.Errorf("in a file: %q, %v", c.JoinToken, err)
		}
	}
}

// The sample is valid both as shipped and with every setting uncommented.
func TestSampleConfig_Complete(t *testing.T) {
	raw, err := os.ReadFile("../../../docs/config.yaml")
	if err != nil {
		t.Fatal(err)
	}
	if _, err := settings(t, nil, nil, string(raw)); err != nil {
		t.Error(err)
	}
	used := regexp.MustCompile(`(?m)^#([a-z-]+:|  - )`).ReplaceAllString(string(raw), "$1")
	f := pflag.NewFlagSet("theseusd", pflag.ContinueOnError)
	DefineFlags(f)
	if err := fromYAML(f, []byte(used)); err != nil {
		t.Fatal(err)
	}
	f.VisitAll(func(flag *pflag.Flag) {
		if !flag.Changed && flag.Name != "config" {
			t.Errorf("%s is missing", flag.Name)
		}
		switch flag.Name {
		case "trace-ratio", "listen", "observer", "allow-unsigned", "restart", "supervised", "log-level", "log-format":
			if flag.Value.String() != flag.DefValue {
				t.Errorf("%s is %s in the sample, but its default is %s", flag.Name, flag.Value, flag.DefValue)
			}
		}
	})
}

func TestTroubleGrace_Invalid(t *testing.T) {
	for _, value := range []string{"120", "0s", "-2m", "2d", "soon"} {
		if _, err := settings(t, []string{"--trouble-grace=" + value}, nil, ""); err == nil || !strings.Contains(err.Error(), "from 1s to 24h") {
			t.Errorf("%s: %v", value, err)
		}
	}
}

func TestLoad_ObserverWinsOverMaxVoters(t *testing.T) {
	for file, want := range map[string]int{"name: n6": 5, "observer: false": 0, "observer: true": 0} {
		c, err := settings(t, nil, map[string]string{"THESEUS_MAX_VOTERS": "5"}, file)
		if err != nil || c.MaxVoters != want {
			t.Errorf("%s: got %d, %v; want %d", file, c.MaxVoters, err, want)
		}
	}
}
