package main

import (
	"context"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/theseusd/theseus/cmd/theseus/cli"
)

// stallingMember answers like a member with nothing staged, but never answers the requests for one path.
func stallingMember(t *testing.T, stalled string, reached chan<- struct{}) *httptest.Server {
	server := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		io.Copy(io.Discard, r.Body)
		w.Header().Set("Content-Type", "application/json")
		switch request := r.Method + " " + strings.TrimPrefix(r.URL.Path, "/api/v3"); request {
		case stalled:
			select {
			case reached <- struct{}{}:
			default:
			}
			<-r.Context().Done()
		case "GET /info":
			io.WriteString(w, `{"features":["two-phase-rolling-upgrades"]}`)
		case "POST /system/upgrade/stage":
			w.WriteHeader(http.StatusCreated)
			io.WriteString(w, `{"Path":"sha256:ab","Size":7}`)
		default:
			w.WriteHeader(http.StatusNotFound)
			io.WriteString(w, `{"Messages":["nothing is staged"],"Code":404}`)
		}
	}))
	t.Cleanup(server.Close)
	return server
}

func TestMaxWait_SaysWhetherUpgradeBegan(t *testing.T) {
	t.Parallel()
	for stalled, want := range map[string]string{
		"GET /info":                  "this command has not started the upgrade",
		"POST /system/upgrade/stage": "the run was not started",
		"POST /system/upgrade/run":   "the run may have been started",
	} {
		t.Run(stalled, func(t *testing.T) {
			t.Parallel()
			file := t.TempDir() + "/next.zip"
			if err := os.WriteFile(file, []byte("package"), 0o600); err != nil {
				t.Fatal(err)
			}
			// A busy machine may not reach the request in time, and then gets more.
			for limit := 200 * time.Millisecond; limit < 5*time.Minute; limit *= 4 {
				reached := make(chan struct{}, 1)
				code, said := upgradeWithin(t.Context(), stallingMember(t, stalled, reached).URL, file, limit)
				if code == 124 && len(reached) == 0 {
					continue
				}
				if code != 124 || !strings.Contains(said, want) || strings.Contains(said, "in progress") {
					t.Errorf("exit code %d: %s", code, said)
				}
				return
			}
			t.Error("the request was never sent")
		})
	}
}

func upgradeWithin(ctx context.Context, endpoint, file string, limit time.Duration) (code int, said string) {
	var stderr strings.Builder
	env := map[string]string{"THESEUS_ENDPOINT": endpoint, "THESEUS_TOKEN": "x"}
	a := &cli.App{Env: func(name string) string { return env[name] }, Stdout: io.Discard, Stderr: &stderr}
	code = execute(ctx, a, []string{"system", "upgrade", file, "--insecure", "--max-wait", limit.String()})
	return code, stderr.String()
}
