package main

import (
	"net/http"
	"net/http/httptest"
	"os/exec"
	"strings"
	"testing"
)

// A process reads its proxy settings only once, so each command runs in its own process.
func TestProxy_NamedInErrors(t *testing.T) {
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusForbidden) }))
	defer proxy.Close()
	address := proxy.Listener.Addr().String()
	for _, args := range []string{"status", "login", "catalog item list", "system upgrade stage https://files.invalid/a.zip"} {
		t.Run(args, func(t *testing.T) {
			cmd := exec.CommandContext(t.Context(), "theseus", strings.Fields(args)...) // the command that TestMain registers
			cmd.Env = []string{"HTTPS_PROXY=http://me:hunter2@" + address, "THESEUS_ENDPOINT=https://member.invalid", "HOME=" + t.TempDir(),
				"THESEUS_CATALOG=https://catalog.invalid", "THESEUS_ALLOW_UNSIGNED=true", "THESEUS_KEY=admin:secret"}
			out, _ := cmd.CombinedOutput()
			if text := string(out); !strings.Contains(text, "Forbidden (through the proxy "+address+" of HTTPS_PROXY") || strings.Contains(text, "hunter2") {
				t.Errorf("got %s", out)
			}
		})
	}
}
