package datadir

import (
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/theseusd/theseus/internal/os/durable"
	"github.com/theseusd/theseus/internal/text/strictjson"
	"github.com/theseusd/theseus/model"
)

// skipFile, in the data directory, makes the next start skip one log entry. An operator creates the file with
// `theseusd repair`. A member also creates it automatically once the other members have skipped that entry.
const skipFile = "skip-entry.json"

// LogEntry identifies a log entry by index and content.
type LogEntry struct {
	Index  uint64 `json:"index"`
	Digest string `json:"digest"` // SHA-256 in hex
}

// AskToSkip makes the member in dir skip an entry at its next start.
func AskToSkip(dir string, e LogEntry) error {
	if err := e.check(); err != nil {
		return err
	}
	if !Known(dir) {
		return model.Problemf(model.NotFound, "skip log entry %d: there is no member in %s: name its data directory with --data-dir", e.Index, dir)
	}
	raw, err := json.Marshal(e)
	if err != nil {
		return err
	}
	// The file is world-readable, because the command may run as a different user than the member.
	return durable.WriteBytes(filepath.Join(dir, skipFile), 0o644, raw)
}

func (e LogEntry) check() error {
	if raw, err := hex.DecodeString(e.Digest); err != nil || len(raw) != 32 {
		return model.Problemf(model.Malformed, "skip log entry %d: its digest is %q: expected 64 hexadecimal digits, as printed by a member that stopped at that entry", e.Index, e.Digest)
	}
	if e.Index == 0 {
		return model.Problemf(model.Malformed, "skip a log entry: its index is missing: a member that stopped at that entry prints it")
	}
	return nil
}

// ToSkip returns the entry that the member in dir should skip, if any.
func ToSkip(dir string) (e LogEntry, some bool, err error) {
	path := filepath.Join(dir, skipFile)
	raw, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return e, false, nil
	}
	if err == nil {
		err = strictjson.Decode(raw, &e)
	}
	if err == nil {
		err = e.check()
	}
	if err != nil {
		return e, false, fmt.Errorf("read %s: %w", path, err)
	}
	return e, true, nil
}

// EndSkipping removes the request made by AskToSkip.
func EndSkipping(dir string) error { return durable.Remove(filepath.Join(dir, skipFile)) }
