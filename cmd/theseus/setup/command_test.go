package setup

import (
	"strings"
	"testing"

	"github.com/theseusd/theseus/cmd/theseus/cli"
)

func TestOnlyAdjusts(t *testing.T) {
	for line, want := range map[string]bool{
		"":                              false,
		"--self-upgrade":                true,
		"--label env=staging":           true,
		"--role voter":                  true,
		"--self-upgrade --advertise n1": false,
	} {
		flags := Command(&cli.App{}).Flags()
		if err := flags.Parse(strings.Fields(line)); err != nil {
			t.Fatal(err)
		}
		if got := onlyAdjusts(flags); got != want {
			t.Errorf("%q: got %t", line, got)
		}
	}
}
