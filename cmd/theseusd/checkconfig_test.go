package main

import (
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestCheckConfig(t *testing.T) {
	for settings, want := range map[string]string{
		"name: n1\ntrusted-proxy: [192.0.2.7]":  "",
		"log-levl: debug":                       `there is no setting "log-levl"`,
		"log-level: loud":                       "loud",
		"trusted-proxy: [proxy.example.com]":    "--trusted-proxy",
		"trusted-key: [/nowhere/release.pub]":   "/nowhere/release.pub",
		"api-cert: /no.pem\napi-key: /no-2.pem": "/no",
	} {
		dir := t.TempDir()
		file := filepath.Join(dir, "config.yaml")
		if err := os.WriteFile(file, []byte(settings), 0o600); err != nil {
			t.Fatal(err)
		}
		c := checkConfigCommand()
		c.SetArgs([]string{"--config", file, "--data-dir", filepath.Join(dir, "data"), "--advertise", "127.0.0.1"})
		c.SetOut(io.Discard)
		if err := c.Execute(); (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
			t.Errorf("%q: got %v, want %q", settings, err, want)
		}
		if files, _ := os.ReadDir(dir); len(files) != 1 {
			t.Errorf("%q: check-config created %v", settings, files)
		}
	}
}

func TestCheckConfig_InvalidName(t *testing.T) {
	for name, warned := range map[string]bool{"zurich-1": false, "zürich-1": true} {
		var stderr strings.Builder
		c := checkConfigCommand()
		c.SetArgs([]string{"--config", os.DevNull, "--name", name, "--data-dir", t.TempDir(), "--advertise", "127.0.0.1"})
		c.SetOut(io.Discard)
		c.SetErr(&stderr)
		if err := c.Execute(); err != nil || strings.Contains(stderr.String(), "printable ASCII") != warned {
			t.Errorf("%s: got %v and %q", name, err, stderr.String())
		}
	}
}
