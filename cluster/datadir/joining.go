package datadir

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/theseusd/theseus/cluster/pki"
	"github.com/theseusd/theseus/internal/os/durable"
	"github.com/theseusd/theseus/internal/text/strictjson"
)

const (
	joinFile    = "join.json" // the peers to ask; exists from enrolment until the member is added
	removedFile = "removed"   // marks a removed member, and names the peer that notified it
)

// Known reports whether dir belongs to a member, including one that is joining or resyncing.
func Known(dir string) bool {
	for _, name := range []string{"raft.db", filepath.Join("state", "CURRENT"), joinFile, resyncFile, asideFile} {
		if _, err := os.Stat(filepath.Join(dir, name)); !errors.Is(err, fs.ErrNotExist) {
			return true
		}
	}
	return false
}

// Joining reports whether the member in dir is enrolled but not yet added.
func Joining(dir string) bool {
	_, err := os.Stat(filepath.Join(dir, joinFile))
	return err == nil
}

// BeginJoining records that the member in dir is enrolled, and the peers to ask next.
func BeginJoining(dir string, peers []pki.JoinPeer) error {
	raw, err := json.Marshal(peers)
	if err != nil {
		return err
	}
	return durable.WriteBytes(filepath.Join(dir, joinFile), 0o644, raw)
}

// PendingJoin returns the peers to ask if an earlier process enrolled but did not finish joining. Otherwise
// it returns nil.
func PendingJoin(dir string) ([]pki.JoinPeer, error) {
	raw, err := os.ReadFile(filepath.Join(dir, joinFile))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	var peers []pki.JoinPeer
	if err == nil {
		err = strictjson.Decode(raw, &peers)
	}
	if err != nil {
		return nil, fmt.Errorf("continue the join: read %s: %w", joinFile, err)
	}
	return peers, nil
}

// EndJoining records that the member in dir was added.
func EndJoining(dir string) error {
	if err := durable.Remove(filepath.Join(dir, asideFile)); err != nil { // remove asideFile first, because asideFile without joinFile means that the join failed
		return err
	}
	return durable.Remove(filepath.Join(dir, joinFile))
}

// GiveUpJoining abandons the join if SetAside has kept earlier data that can be restored.
func GiveUpJoining(dir string) error {
	if a, _ := readAside(dir); a == nil {
		return nil
	}
	return durable.Remove(filepath.Join(dir, joinFile))
}

// NoteRemoved records that the member in dir was removed from its cluster.
func NoteRemoved(dir, by string) error {
	return durable.WriteBytes(filepath.Join(dir, removedFile), 0o644, []byte(by+"\n"))
}

// WasRemoved reports whether NoteRemoved was called, by this or an earlier process.
func WasRemoved(dir string) (bool, error) {
	_, err := os.Stat(filepath.Join(dir, removedFile))
	if errors.Is(err, fs.ErrNotExist) {
		return false, nil
	}
	return err == nil, err
}

// ForgetRemoved undoes NoteRemoved.
func ForgetRemoved(dir string) error { return durable.Remove(filepath.Join(dir, removedFile)) }
