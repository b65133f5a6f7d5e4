package recovery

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
	"github.com/theseusd/theseus/internal/durable"
	"github.com/theseusd/theseus/internal/strictjson"
	"github.com/theseusd/theseus/internal/textfile"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store"
)

// peersFile, in the data directory, is the operator's word on who the members
// are when too few are left to agree on it. It has the form that Consul and
// Vault use.
const peersFile = "peers.json"

// filePeer is one member in a peers file.
type filePeer struct {
	ID       string `json:"id"`
	Address  string `json:"address"`
	NonVoter bool   `json:"non_voter"`
}

// Recover makes the members in a peers file, if there is one, the members
// of Raft's configuration, before raft starts. Raft takes the last configuration
// in its log for the one that holds, committed or not, so that is where it goes.
// The file is renamed then; after a kill in between the same entry is made again
// in the same place.
func Recover(dir string, s *store.Store, self model.Member, log *slog.Logger) error {
	path := filepath.Join(dir, peersFile)
	raw, err := textfile.ReadFile(path, textfile.Limit)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err == nil {
		err = ReplaceConfiguration(s, self, raw)
	}
	if err == nil {
		err = datadir.ForgetRemoved(dir) // the file names it: it is a member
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

// ReplaceConfiguration makes the members in raw, which is what a peers file holds, those of
// the configuration.
func ReplaceConfiguration(s *store.Store, self model.Member, raw []byte) error {
	var peers []filePeer
	if err := strictjson.Decode(raw, &peers); err != nil {
		return model.Problemf(model.Malformed, "want a list of {\"id\", \"address\", \"non_voter\"}: %v", err)
	}
	c, err := configurationOf(peers, self)
	if err != nil {
		return err
	}
	at, err := LastEntry(s)
	if err != nil {
		return err
	}
	if at.Index == 0 {
		return errors.New("this data directory was never part of a cluster")
	}
	term := at.Term + TermLeap
	if err := raiseTerm(s, term+TermLeap/2); err != nil {
		return err
	}
	return s.Log().StoreLogs([]*raft.Log{
		{Index: at.Index + 1, Term: term, Type: raft.LogConfiguration, Data: raft.EncodeConfiguration(c)}})
}

// TermLeap is more terms than any cluster elects its leaders in.
//
// The members that are left may have logs of different lengths, and each of them
// makes its own entry. Its term is a leap above that of the entry before it: no
// leader has had it, so raft never takes it for an ordinary entry that another
// member has at the same index; and an election between those that are left ends
// as it would have without it, so that the one with the most keeps it all.
//
// The elections after it begin half a leap further on. The members leap from
// different terms, and one that is elected before the others are up would have
// the term of another's entry otherwise, and ordinary entries at its index.
const TermLeap = 1 << 32

// LastEntry is the last entry of this member, not counting one that a peers file
// has put behind it and that nothing has come of: the next one takes its place.
// To leap once more would put a shorter log above a longer one.
func LastEntry(s *store.Store) (at raft.Log, err error) {
	last, err := s.Log().LastIndex()
	if err != nil {
		return at, err
	}
	at, err = entryAt(s, last)
	if err != nil || at.Type != raft.LogConfiguration {
		return at, err
	}
	before, err := entryAt(s, at.Index-1)
	if err != nil || at.Term < before.Term+TermLeap {
		return at, err
	}
	return before, nil
}

// entryAt is the entry at index, or, if the records are as far as that, the index,
// the term and no more of where they are: it may be gone from the log.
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

// raiseTerm has raft stand for election only in terms above this one.
func raiseTerm(s *store.Store, term uint64) error {
	key := []byte("CurrentTerm") // as raft names it, keyCurrentTerm in raft.go
	now, err := s.Log().GetUint64(key)
	if err != nil || now >= term {
		return err
	}
	return s.Log().SetUint64(key, term)
}

// configurationOf holds what a peers file says to what a cluster needs.
func configurationOf(peers []filePeer, self model.Member) (c raft.Configuration, err error) {
	voters, mine := 0, false
	for i, p := range peers {
		if p.ID == "" {
			return c, model.Problemf(model.Malformed, "member %d has no id", i+1)
		}
		if _, _, err := net.SplitHostPort(p.Address); err != nil {
			return c, model.Problemf(model.Malformed, "member %s: address %q: expected HOST:PORT of its port for members", p.ID, p.Address)
		}
		s := raft.Server{ID: raft.ServerID(p.ID), Address: raft.ServerAddress(p.Address), Suffrage: raft.Voter}
		if slices.ContainsFunc(c.Servers, func(other raft.Server) bool { return other.ID == s.ID }) {
			return c, model.Problemf(model.Malformed, "member %s is named twice", p.ID)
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
		return c, model.Problemf(model.Malformed, "it names no voter, and a cluster needs one")
	case !mine:
		return c, model.Problemf(model.Malformed, "it does not name this member, id %s at address %s", self.ID, self.Raft)
	}
	return c, nil
}
