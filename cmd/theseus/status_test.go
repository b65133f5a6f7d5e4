package main

import (
	"bytes"
	"encoding/pem"
	"errors"
	"os"
	"strings"
	"testing"

	"github.com/theseusd/theseus/cmd/theseus/cli"
	"github.com/theseusd/theseus/cmd/theseus/setup"
)

func TestLocalMember_WithoutLogin(t *testing.T) {
	r, dir := record(t, "GET /services 200 []"), t.TempDir()
	err := errors.Join(os.Mkdir(dir+"/tls", 0o700), os.WriteFile(dir+"/tls/member.key", []byte("key"), 0o600),
		os.WriteFile(dir+"/tls/ca.pem", pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: r.Certificate().Raw}), 0o600),
		os.WriteFile(dir+"/config.yaml", []byte("data-dir: "+dir+"\nlisten: "+r.Listener.Addr().String()), 0o600))
	if err != nil {
		t.Fatal(err)
	}
	var out bytes.Buffer
	a := &cli.App{Stdout: &out, Stderr: &out, Env: func(string) string { return "" }, Local: func() cli.Login { return setup.LocalMember(dir + "/config.yaml") }}
	if code := execute(t.Context(), a, []string{"service", "list"}); code != 0 || !strings.Contains(r.requests(), "GET /services") {
		t.Errorf("exit code %d: %s", code, &out)
	}
}
