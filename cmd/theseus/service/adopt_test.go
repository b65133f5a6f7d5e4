package service

import (
	"strings"
	"testing"

	"github.com/theseusd/theseus/cmd/theseus/cli"
	"github.com/theseusd/theseus/host/adopt"
	"github.com/theseusd/theseus/model/manifest"
)

func TestAdoptPreview_MultiLineCommand(t *testing.T) {
	var plan adopt.Plan
	plan.Manifest.Commands = map[manifest.Command]string{"health": "set -e\ncurl \x1b[2K\r\u202e/healthz\n"}
	var out strings.Builder
	a := &cli.App{Stderr: &out}
	for _, line := range describeAdoption(plan, "") {
		a.Tell(nil, "%s", line)
	}
	want := `
  health:          set -e
                   curl \x1b[2K\r\u202e/healthz
`
	if !strings.HasSuffix(out.String(), want) {
		t.Errorf("preview:\n%s\nwant it to end with:%s", &out, want)
	}
}
