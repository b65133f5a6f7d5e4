package main

import (
	"bytes"
	"context"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/theseusd/theseus/cmd/theseus/cli"
)

// cancelOn is a writer that calls cancel once it has received text.
type cancelOn struct {
	bytes.Buffer
	text   string
	cancel func()
}

func (c *cancelOn) Write(b []byte) (int, error) {
	n, err := c.Buffer.Write(b)
	if strings.Contains(c.String(), c.text) {
		c.cancel()
	}
	return n, err
}

func TestFollow_Interrupt(t *testing.T) {
	r := record(t, `GET /system/upgrade/status 200 {"Params":{"status":"working","transcript":["one"]}}`)
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	stdout := &cancelOn{text: "one", cancel: cancel}
	var stderr bytes.Buffer
	a := &cli.App{Stdout: stdout, Stderr: &stderr, Env: func(string) string { return "" }}
	if code := run(ctx, a, []string{"system", "upgrade", "status", "--follow", "-k", "-E", r.URL}); code != 130 {
		t.Errorf("exit code %d, want 130", code)
	}
	want := "Error: interrupted\n" +
		"  the upgrade continues without this command; follow it again with: theseus system upgrade status --follow\n"
	if diff := cmp.Diff(want, stderr.String()); diff != "" {
		t.Errorf("stderr (-want +got):\n%s", diff)
	}
}

func TestFollow_OwnHostReboots(t *testing.T) {
	boot, err := os.ReadFile("/proc/sys/kernel/random/boot_id")
	if err != nil {
		t.Fatal(err)
	}
	for step, want := range map[string]string{"waiting": "\nError: interrupted\n", "leaving": "\nthis host, n1, reboots in its turn\n"} {
		r := record(t, `GET /system/upgrade/status 200 {"Params":{"status":"working","transcript":["one"],"hosts":{},"nodes":[`+
			`{"name":"n1","step":"`+step+`","host":{"reboot":true,"before":{"id":"`+strings.TrimSpace(string(boot))+`"}}}]}}`)
		ctx, cancel := context.WithCancel(t.Context())
		var stderr bytes.Buffer
		a := &cli.App{Stdout: &cancelOn{text: "one", cancel: cancel}, Stderr: &stderr, Env: func(string) string { return "" }}
		code := run(ctx, a, []string{"system", "upgrade", "status", "--follow", "-k", "-E", r.URL})
		if got := stderr.String(); code != 130 || !strings.Contains(got, want) || !strings.HasPrefix(got, "note: n1 is this host") {
			t.Errorf("%s: exit code %d:\n%s", step, code, got)
		}
	}
}

func TestStage_SaysWhyItWaits(t *testing.T) {
	stageUntilTold(t, "uploads", "it waits for n3")
	stageUntilTold(t, "profiles", "the cluster has not accepted the package yet")
}

// stageUntilTold holds an upload until the command has printed why. The member's status is a 404 about a collection.
func stageUntilTold(t *testing.T, collection, why string) {
	told, tell := context.WithTimeout(t.Context(), 5*time.Minute)
	defer tell()
	member := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		if r.Method == http.MethodGet {
			w.WriteHeader(http.StatusNotFound)
			io.WriteString(w, `{"Model":"`+collection+`","Messages":["it waits for n3"],"Code":404}`)
			return
		}
		io.Copy(io.Discard, r.Body)
		<-told.Done()
		io.WriteString(w, "{}")
	}))
	defer member.Close()
	stderr := &cancelOn{text: "waiting: " + why, cancel: tell}
	a := &cli.App{Stdin: strings.NewReader("zip"), Stdout: io.Discard, Stderr: stderr, Env: func(string) string { return "" },
		ExplainAfter: time.Millisecond}
	code := run(t.Context(), a, []string{"system", "upgrade", "stage", "-", "-k", "-E", member.URL})
	if code != 0 || strings.Count(stderr.String(), stderr.text) != 1 {
		t.Errorf("exit code %d:\n%s", code, stderr)
	}
}
