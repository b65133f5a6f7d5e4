package fsm

import (
	"os"
	"strings"
	"testing"
)

func TestProtocolDoc_ListsEveryCommand(t *testing.T) {
	raw, err := os.ReadFile("../../docs/dev/protocol.md")
	if err != nil {
		t.Fatal(err)
	}
	for name, row := range ops() {
		if row.since == "" && !strings.Contains(string(raw), "`"+string(name)+"`") {
			t.Errorf("docs/dev/protocol.md does not name %s", name)
		}
	}
}
