package datadir

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"time"

	"github.com/theseusd/theseus/cluster/pki"
	"github.com/theseusd/theseus/internal/os/durable"
	"github.com/theseusd/theseus/internal/text/strictjson"
	"github.com/theseusd/theseus/store"
	"github.com/theseusd/theseus/store/fsm"
)

// resyncFile, in the data directory, makes the next start replace this member's records with the other
// members'. The member or an operator creates it. It may be empty.
const resyncFile = "resync"

// AskForResync makes the member in dir resync at its next start.
func AskForResync(dir string) error {
	return durable.WriteBytes(filepath.Join(dir, resyncFile), 0o600, nil)
}

// resync is the content of resyncFile. It is written before the first file is moved.
type resync struct {
	To    string         `json:"to"` // a directory in the data directory
	Peers []pki.JoinPeer `json:"peers"`
}

// recordFiles returns the files that a resync replaces.
func recordFiles() []string { return []string{"raft.db", "raft-wal", "state"} }

// Resync sets aside a member's records and log, and makes it rejoin under the same identity. It does so if
// resyncFile exists, or if there are records but no log: the log held votes and acknowledgements that cannot
// be reconstructed.
//
// The data directory must be locked, with nothing in it open. Resync resumes after a crash.
func Resync(dir string, log *slog.Logger) error {
	if lostLog(dir) {
		log.Error("this member has records but no Raft log", "directory", dir)
		if err := AskForResync(dir); err != nil {
			return err
		}
	}
	path := filepath.Join(dir, resyncFile)
	raw, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	var r resync
	if err == nil && len(raw) > 0 {
		err = strictjson.Decode(raw, &r)
	}
	if err == nil && r.To == "" {
		r, err = planResync(dir)
	}
	if err != nil {
		return fmt.Errorf("copy the records of the other members: %w", err)
	}
	if len(r.Peers) == 0 {
		log.Warn("there is no other member to copy records from: continuing with those on this disk")
		return durable.Remove(path)
	}
	log.Warn("copying the records of the other members; this member's own records are set aside", "directory", filepath.Join(dir, r.To))
	if err := r.run(dir); err != nil {
		return fmt.Errorf("copy the records of the other members: %w", err)
	}
	return durable.Remove(path)
}

// lostLog reports whether there are records but no log. The log is always created first.
func lostLog(dir string) bool {
	_, log := os.Stat(filepath.Join(dir, "raft.db"))
	_, records := os.Stat(filepath.Join(dir, "state", "CURRENT"))
	return errors.Is(log, fs.ErrNotExist) && records == nil
}

// planResync reads the peers from the records, and saves them with the directory that the records will move
// to.
func planResync(dir string) (r resync, err error) {
	self, err := LoadIdentity(dir)
	if err != nil {
		return r, err
	}
	s, err := store.Open(dir, store.Options{})
	if err != nil {
		return r, err
	}
	defer s.Close()
	err = s.View(func(v *fsm.View) error {
		members, err := v.Members()
		if err != nil {
			return err
		}
		c, err := v.Cluster()
		for _, m := range members {
			if m.ID == self.ID || err != nil {
				continue
			}
			p := pki.JoinPeer{ID: m.ID, Raft: m.Raft}
			if c.CAKey == nil { // the peer's key is needed only if no CA authenticates the peer
				p.Key, err = fsm.Key(v, m.ID)
			}
			r.Peers = append(r.Peers, p)
		}
		return err
	})
	if err != nil || len(r.Peers) == 0 {
		return r, err
	}
	r.To = "before-resync-" + time.Now().UTC().Format("20060102T150405Z")
	raw, err := json.Marshal(r)
	if err != nil {
		return r, err
	}
	return r, durable.WriteBytes(filepath.Join(dir, resyncFile), 0o600, raw)
}

// run carries out the resync plan. It can resume after a crash.
func (r resync) run(dir string) error {
	if r.To != filepath.Base(r.To) {
		return fmt.Errorf("%q is not a subdirectory of the data directory", r.To)
	}
	if err := BeginJoining(dir, r.Peers); err != nil {
		return err
	}
	if err := os.MkdirAll(filepath.Join(dir, r.To), 0o700); err != nil {
		return err
	}
	return move(dir, filepath.Join(dir, r.To), recordFiles())
}

// move moves the named files. It skips missing ones, so it can resume after a crash.
func move(from, to string, names []string) error {
	for _, name := range names {
		err := os.Rename(filepath.Join(from, name), filepath.Join(to, name))
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return fmt.Errorf("move the state of this member: %w", err)
		}
	}
	if err := durable.SyncDir(to); err != nil {
		return err
	}
	return durable.SyncDir(from)
}
