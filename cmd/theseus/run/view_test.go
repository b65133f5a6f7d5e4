package run

import (
	"strings"
	"testing"

	"github.com/theseusd/theseus/client"
)

func TestViewOf_UnknownKind(t *testing.T) {
	run := client.Upgrade{ID: "abc", Kind: "sync", Status: "failed", Nodes: []client.Node{{Name: "n1", Step: "done"}}}
	text := failureOf(t, run).Error()
	if !strings.Contains(text, "sync") || strings.Contains(text, "upgrade") || strings.Contains(text, "version") {
		t.Error(text)
	}
}
