package patch

import (
	"testing"

	"github.com/theseusd/theseus/internal/host/system"
	"github.com/theseusd/theseus/internal/testrig/fakehost"
)

func TestSetUndo(t *testing.T) {
	for text, want := range map[string]string{
		"exclude: [a] # mine":     "exclude: [a] # mine\nundo: true\n",
		"undo: no # for now\n":    "undo: true # for now\n",
		"# undo: true  # keeps\n": "undo: true  # keeps\n",
		"undo: yes":               "undo: yes",
		"\ufeffundo: false\r\n":   "undo: true\r\n",
	} {
		h, root := &fakehost.Host{T: t}, t.TempDir()
		h.Files(root + system.ConfigFile + "=" + text)
		h.Check(SetUndo(root, true))
		fakehost.Equal(h, h.Read(root+system.ConfigFile), want)
	}
}

func TestUndoNote(t *testing.T) {
	for manager, want := range map[string]string{"apt": "keeps the old versions", "dnf": "keeps the old versions...glibc...no fallback"} {
		h, root := &fakehost.Host{T: t}, t.TempDir()
		h.Files(root + system.ConfigFile + "=package-manager: " + manager)
		h.Says(UndoNote(root), want)
	}
}
