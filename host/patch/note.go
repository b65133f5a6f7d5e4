package patch

import (
	"errors"
	"io/fs"
	"os"

	"github.com/theseusd/theseus/host"
	"github.com/theseusd/theseus/host/disk"
	"github.com/theseusd/theseus/host/system"
	"github.com/theseusd/theseus/host/tree"
	"github.com/theseusd/theseus/internal/os/durable"
)

// noteFile holds bytes of the daemon, which root never interprets.
const noteFile = system.PatchDir + "/note"

// KeepNote implements host.System.
func (l Local) KeepNote(note []byte) error {
	if err := l.checkNote(); err != nil {
		return err
	}
	if len(note) > host.NoteLimit {
		return host.Refused("a note may have at most %d bytes, but this one has %d", host.NoteLimit, len(note))
	}
	if len(note) == 0 {
		return durable.Remove(l.Root + noteFile)
	}
	if err := tree.MakeDirs(l.Root + system.PatchDir); err != nil {
		return err
	}
	return durable.WriteBytes(l.Root+noteFile, 0o600, note)
}

// Note implements host.System.
func (l Local) Note() ([]byte, error) {
	if err := l.checkNote(); err != nil {
		return nil, err
	}
	note, err := os.ReadFile(l.Root + noteFile)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	return note, err
}

func (l Local) checkNote() error {
	if _, err := l.hostConfig(); err != nil {
		return err
	}
	return disk.CheckProtected(l.Root, l.Root+noteFile)
}
