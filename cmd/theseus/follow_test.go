package main

import (
	"bytes"
	"context"
	"crypto/sha256"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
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
	if code := execute(ctx, a, []string{"system", "upgrade", "status", "--follow", "-k", "-E", r.URL}); code != 130 {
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
		code := execute(ctx, a, []string{"system", "upgrade", "status", "--follow", "-k", "-E", r.URL})
		if got := stderr.String(); code != 130 || !strings.Contains(got, want) || !strings.HasPrefix(got, "note: n1 is this host") {
			t.Errorf("%s: exit code %d:\n%s", step, code, got)
		}
	}
}

func TestStage_SaysWhyItWaits(t *testing.T) {
	const (
		begun  = "1.1.0 is being staged by admin through n1 since 2020-01-01T00:00:00Z"
		remedy = ": `theseus system upgrade status --follow` waits for it"
		copied = "waiting: the members are copying and verifying this package\n"
		slow   = "waiting: this package still needs n3 to verify its copy; " +
			"to leave out a slow member, stage it again with --exclude NAME\n"
	)
	progress := []string{"n1, n2, n3 to verify their copies", "n2, n3 to verify their copies", "n3 to verify its copy"}
	refusal := func(about, key, text string) string {
		return fmt.Sprintf(`{"Model":%q,"Key":%q,"Messages":[%q],"Code":404}`, about, key, text)
	}
	own := fmt.Sprintf("%x", sha256.Sum256([]byte("zip")))
	var first, next []string
	for _, awaited := range progress {
		text := begun + ", and waits for " + awaited
		first = append(first, fmt.Sprintf(`{"Model":"uploads","Key":%q,"Messages":[%q],"Code":404,"Awaits":%q}`, own, text+remedy, awaited))
		next = append(next, fmt.Sprintf(`{"Params":{"status":"finished","completed":true,"staging":%q,"staging-awaits":%q}}`, text, awaited))
	}
	typed := fmt.Sprintf(`{"Model":"uploads","Key":%q,"Messages":["busy"],"Code":404,"Awaits":"n3 to verify its copy"}`, own)
	file := filepath.Join(t.TempDir(), "p.zip")
	if err := os.WriteFile(file, []byte("zip"), 0o600); err != nil {
		t.Fatal(err)
	}
	for name, c := range map[string]struct {
		file     string
		statuses []string
		want     string
	}{
		"a file":                    {file, first, copied + slow},
		"stdin":                     {"-", first, copied + slow},
		"after a completed upgrade": {file, next, copied + slow},
		"in other words":            {file, []string{typed, typed, typed}, copied + slow},
		"behind another package":    {file, []string{refusal("uploads", "ab", begun)}, "waiting: " + begun + "\n"},
		"not accepted": {"-", []string{refusal("profiles", "", "nothing is staged")},
			"waiting: the cluster has not accepted the package yet; " +
				"every member is asked first, and a silent one delays that\n"},
	} {
		t.Run(name, func(t *testing.T) {
			if diff := cmp.Diff(c.want, waitsOfUpload(t, c.file, c.statuses)); diff != "" {
				t.Errorf("(-want +got):\n%s", diff)
			}
		})
	}
}

// waitsOfUpload stages a file, and returns the lines that say why the command waits. Once the member has the
// whole upload, it answers with each of the statuses. It ends the upload when it has repeated the last one.
func waitsOfUpload(t *testing.T, file string, statuses []string) string {
	const repeats = 5
	received, explained := make(chan struct{}), make(chan struct{})
	var polls atomic.Int64
	member := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		switch {
		case r.Method != http.MethodGet:
			io.Copy(io.Discard, r.Body)
			close(received)
			<-explained
			io.WriteString(w, "{}")
		case strings.HasSuffix(r.URL.Path, "/status"):
			<-received
			poll := int(polls.Add(1))
			if poll == len(statuses)+repeats {
				close(explained)
			}
			status := statuses[min(poll, len(statuses))-1]
			if strings.Contains(status, `"Code":404`) {
				w.WriteHeader(http.StatusNotFound)
			}
			io.WriteString(w, status)
		default:
			w.WriteHeader(http.StatusNotFound)
			io.WriteString(w, `{"Model":"uploads","Messages":["nothing of it"],"Code":404}`)
		}
	}))
	defer member.Close()
	var stderr bytes.Buffer
	a := &cli.App{Stdin: strings.NewReader("zip"), Stdout: io.Discard, Stderr: &stderr,
		Env: func(string) string { return "" }, ExplainAfter: time.Millisecond}
	if code := execute(t.Context(), a, []string{"system", "upgrade", "stage", file, "-k", "-E", member.URL}); code != 0 {
		t.Errorf("exit code %d:\n%s", code, &stderr)
	}
	var waits string
	for line := range strings.Lines(stderr.String()) {
		if strings.HasPrefix(line, "waiting: ") {
			waits += line
		}
	}
	return waits
}
