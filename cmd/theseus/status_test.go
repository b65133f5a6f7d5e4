package main

import (
	"bytes"
	"encoding/pem"
	"errors"
	"os"
	"strings"
	"testing"

	"github.com/theseusd/theseus/cmd/theseus/cli"
	"github.com/theseusd/theseus/cmd/theseus/contexts"
	"github.com/theseusd/theseus/cmd/theseus/setup"
	"github.com/theseusd/theseus/model"
)

func TestServiceSummary_Versions(t *testing.T) {
	for want, hosts := range map[string][]model.ServiceMember{
		"pg 15.20 (2 hosts) and 15.18 (1 host), ": {{Version: "15.20"}, {Version: "15.18"}, {Version: "15.20"}},
		"pg 15.20-0+deb12u1, ":                    {{Version: "15.20", DebVersion: "1:15.20-0+deb12u1"}},
	} {
		if got := serviceSummary(model.Service{Name: "pg", Version: "15.18", Members: hosts}); !strings.HasPrefix(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestLocalMember_WithoutLogin(t *testing.T) {
	r, dir := record(t, "GET /services 200 []"), t.TempDir()
	err := errors.Join(os.Mkdir(dir+"/tls", 0o700), os.WriteFile(dir+"/tls/member.key", []byte("key"), 0o600),
		os.WriteFile(dir+"/tls/ca.pem", pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: r.Certificate().Raw}), 0o600),
		os.WriteFile(dir+"/config.yaml", []byte("data-dir: "+dir+"\nlisten: "+r.Listener.Addr().String()), 0o600))
	if err != nil {
		t.Fatal(err)
	}
	var out bytes.Buffer
	a := &cli.App{Stdout: &out, Stderr: &out, Env: func(string) string { return "" }, Local: func() contexts.Context { return setup.LocalMember(dir + "/config.yaml") }}
	if code := run(t.Context(), a, []string{"service", "list"}); code != 0 || !strings.Contains(r.requests(), "GET /services") {
		t.Errorf("exit code %d: %s", code, &out)
	}
}
