package main

import (
	"testing"

	"github.com/theseusd/theseus/cmd/theseus/cli"
)

func TestExamples_MatchCommands(t *testing.T) {
	all := allExamples()
	for _, c := range everyCommand(rootCommand(&cli.App{})) {
		if _, has := all[c.CommandPath()]; !has && !c.HasSubCommands() {
			t.Errorf("%s has no example: add it to examples.sh, where it is run", c.CommandPath())
		}
		delete(all, c.CommandPath())
	}
	for path := range all {
		t.Errorf("there is no command %s", path)
	}
}
