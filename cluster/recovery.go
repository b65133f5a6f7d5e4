package cluster

import (
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"net"
	"path/filepath"
	"slices"
	"time"

	"github.com/hashicorp/raft"

	"github.com/theseusd/theseus/cluster/datadir"
	"github.com/theseusd/theseus/internal/os/durable"
	"github.com/theseusd/theseus/internal/text/strictjson"
	"github.com/theseusd/theseus/internal/text/textfile"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store"
)

// The code in recovery*.go restores a cluster that has permanently lost a majority of its members. An
// operator lists the survivors in a file, and each survivor adopts that configuration before it
// starts Raft. The survivor with the most complete log becomes leader, so no surviving entry is
// lost.

// peersFile, in the data directory, is the operator's list of members for a cluster that has lost its quorum.
// The format is that of Consul and Vault.
const peersFile = "peers.json"

// filePeer is one member in a peers file.
type filePeer struct {
	ID       string `json:"id"`
	Address  string `json:"address"`
	NonVoter bool   `json:"non_voter"`
}

// recoverQuorum replaces Raft's configuration with the members in the peers file, if there is one. Call it before
// Raft starts. It appends the configuration to the log, because Raft uses the last one there even if it is
// uncommitted. It then renames the file. After a crash in between, the same entry is rewritten at the same
// index.
func recoverQuorum(dir string, s *store.Store, self model.Member, log *slog.Logger) error {
	path := filepath.Join(dir, peersFile)
	raw, err := textfile.ReadFile(path, textfile.Limit)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err == nil {
		err = replaceConfiguration(s, self, raw)
	}
	if err == nil {
		err = noteVote(dir, self.ID, raw)
	}
	if err == nil {
		err = datadir.ForgetRemoved(dir) // the file lists this member, so it no longer counts as removed
	}
	if err != nil {
		return fmt.Errorf("recover with %s: %w", path, err)
	}
	applied := path + ".applied-" + time.Now().UTC().Format("20060102T150405Z")
	if err := durable.Rename(path, applied); err != nil {
		return fmt.Errorf("recover with %s: %w", path, err)
	}
	log.Warn("recovered the quorum with a peers file: the cluster now has the members named there", "kept as", applied)
	return nil
}

// noteVote saves the role that a peers file gives to a member. Only a leader can change the member's record.
func noteVote(dir, id string, raw []byte) error {
	var peers []filePeer
	if err := strictjson.Decode(raw, &peers); err != nil {
		return err
	}
	return datadir.NoteRecoveredVote(dir, slices.ContainsFunc(peers, func(p filePeer) bool { return p.ID == id && !p.NonVoter }))
}

// replaceConfiguration replaces Raft's configuration with the members in raw, the content of a peers file.
func replaceConfiguration(s *store.Store, self model.Member, raw []byte) error {
	var peers []filePeer
	if err := strictjson.Decode(raw, &peers); err != nil {
		return model.Problemf(model.Malformed, "expected a list of {\"id\", \"address\", \"non_voter\"}: %v", err)
	}
	c, err := configurationOf(peers, self)
	if err != nil {
		return err
	}
	at, err := lastEntry(s)
	if err != nil {
		return err
	}
	if at.Index == 0 {
		return errors.New("this data directory was never part of a cluster")
	}
	term := at.Term + termLeap
	if err := raiseTerm(s, term+termLeap/2); err != nil {
		return err
	}
	return s.Log().StoreLogs([]*raft.Log{
		{Index: at.Index + 1, Term: term, Type: raft.LogConfiguration, Data: raft.EncodeConfiguration(c)}})
}

// termLeap is a term increment larger than any cluster reaches through elections.
//
// The survivors may have logs of different lengths, and each appends its own configuration entry. That
// entry's term is termLeap above the previous entry's. No leader has used such a term, so Raft never confuses
// the entry with an ordinary one at the same index on another member. The order of the logs is also
// preserved, so the most complete log wins the election.
//
// Elections then start at a term that is higher by another termLeap/2. The members add termLeap to different
// terms, so without this gap an early leader could reach the term of another member's entry, and write
// ordinary entries at its index.
const termLeap = 1 << 32

// lastEntry returns this member's last log entry, ignoring a trailing entry from an earlier peers file. The
// next recovery overwrites that entry, because adding termLeap twice would rank a shorter log above a longer
// one.
func lastEntry(s *store.Store) (at raft.Log, err error) {
	last, err := s.Log().LastIndex()
	if err != nil {
		return at, err
	}
	at, err = entryAt(s, last)
	if err != nil || at.Type != raft.LogConfiguration {
		return at, err
	}
	before, err := entryAt(s, at.Index-1)
	if err != nil || at.Term < before.Term+termLeap {
		return at, err
	}
	return before, nil
}

// entryAt returns the log entry at index. If that entry is already applied, it may have been compacted away, so
// entryAt returns only the index and term of the last applied entry.
func entryAt(s *store.Store, index uint64) (at raft.Log, err error) {
	if index > s.Applied() {
		err = s.Log().GetLog(index, &at)
		return at, err
	}
	snapshots, err := s.Snapshots().List()
	if err != nil || len(snapshots) == 0 {
		return at, err
	}
	return raft.Log{Index: snapshots[0].Index, Term: snapshots[0].Term}, nil
}

// raiseTerm raises Raft's stored term to at least term.
func raiseTerm(s *store.Store, term uint64) error {
	key := []byte("CurrentTerm") // keyCurrentTerm in raft.go
	now, err := s.Log().GetUint64(key)
	if err != nil || now >= term {
		return err
	}
	return s.Log().SetUint64(key, term)
}

// configurationOf validates the members of a peers file, and converts them to a configuration.
func configurationOf(peers []filePeer, self model.Member) (c raft.Configuration, err error) {
	voters, mine := 0, false
	for i, p := range peers {
		if p.ID == "" {
			return c, model.Problemf(model.Malformed, "member %d has no id", i+1)
		}
		if _, _, err := net.SplitHostPort(p.Address); err != nil {
			return c, model.Problemf(model.Malformed, "member %s: address %q: expected the HOST:PORT of its member port", p.ID, p.Address)
		}
		s := raft.Server{ID: raft.ServerID(p.ID), Address: raft.ServerAddress(p.Address), Suffrage: raft.Voter}
		if slices.ContainsFunc(c.Servers, func(other raft.Server) bool { return other.ID == s.ID }) {
			return c, model.Problemf(model.Malformed, "member %s is listed twice", p.ID)
		}
		if p.NonVoter {
			s.Suffrage = raft.Nonvoter
		} else {
			voters++
		}
		mine = mine || p.ID == self.ID && p.Address == self.Raft
		c.Servers = append(c.Servers, s)
	}
	switch {
	case voters == 0:
		return c, model.Problemf(model.Malformed, "the file lists no voter; a cluster needs at least one")
	case !mine:
		return c, model.Problemf(model.Malformed, "the file does not list this member (id %s, address %s)", self.ID, self.Raft)
	}
	return c, nil
}
