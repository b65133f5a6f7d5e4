package patch

import (
	"testing"

	"github.com/theseusd/theseus/host/system"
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
	for text, want := range map[string]string{
		"undo: true\npackage-manager: apt": "keeps the old versions",
		"undo: true\npackage-manager: dnf": "keeps the old versions...glibc...no fallback",
		"undo: false":                      "undo is off...deletes",
		"exclude: [a]":                     "undo is off...add --undo",
	} {
		h, root := &fakehost.Host{T: t}, t.TempDir()
		h.Files(root + system.ConfigFile + "=" + text)
		note, err := UndoNote(root)
		h.Check(err)
		h.Says(note, want)
	}
}

func TestEnable_Undo(t *testing.T) {
	for file, want := range map[string]bool{
		"/etc/other":                                       true,
		system.ConfigFile + "=exclude: [a]":                false,
		system.ConfigFile + ".disabled=exclude: [a]":       true,
		system.ConfigFile + ".disabled=undo: false # mine": false,
	} {
		h, root := &fakehost.Host{T: t}, t.TempDir()
		h.Files(root + file)
		_, err := Enable(t.Context(), root)
		h.Check(err)
		if c, err := system.ReadConfig(root); err != nil || c.Undo != want {
			t.Errorf("with %s: undo is %t, want %t (%v)", file, c.Undo, want, err)
		}
	}
}

// The refusal is written down, so that it outlasts `host disable`.
func TestSetUndo_Off(t *testing.T) {
	h, root := &fakehost.Host{T: t}, t.TempDir()
	h.Files(root + system.ConfigFile + "=exclude: [a]")
	h.Check(SetUndo(root, false))
	fakehost.Equal(h, h.Read(root+system.ConfigFile), "exclude: [a]\nundo: false\n")
}
