package main

import (
	"bytes"
	"context"
	"strings"
	"testing"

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
