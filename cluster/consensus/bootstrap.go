package consensus

import (
	"fmt"

	"github.com/hashicorp/raft"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store"
	"github.com/theseusd/theseus/store/fsm"
)

// Fresh reports whether a data directory has never been part of a cluster, and so needs an Init or a Join.
func Fresh(s *store.Store) (bool, error) {
	last, err := s.Log().LastIndex()
	if err != nil {
		return false, fmt.Errorf("check for existing cluster state: %w", err)
	}
	return last == 0 && s.Applied() == 0, nil
}

// Bootstrap writes the first entries of a new cluster's log: the configuration, as raft.BootstrapCluster
// does, and the commands that create the records. They are written together, so a crash leaves either both or
// an empty log.
func Bootstrap(s *store.Store, self model.Member, begin []fsm.Command) error {
	// Raft's key for the term in the stable store (keyCurrentTerm in raft.go).
	if err := s.Log().SetUint64([]byte("CurrentTerm"), 1); err != nil {
		return fmt.Errorf("create a cluster: %w", err)
	}
	alone := raft.Configuration{Servers: []raft.Server{{
		Suffrage: raft.Voter, ID: raft.ServerID(self.ID), Address: raft.ServerAddress(self.Raft)}}}
	entries := []*raft.Log{{Index: 1, Term: 1, Type: raft.LogConfiguration, Data: raft.EncodeConfiguration(alone)}}
	for i, c := range begin {
		entries = append(entries, &raft.Log{Index: uint64(i) + 2, Term: 1, Type: raft.LogCommand, Data: c.Encode()})
	}
	if err := s.Log().StoreLogs(entries); err != nil {
		return fmt.Errorf("create a cluster: %w", err)
	}
	return nil
}

// Record returns the cluster record from the local store, or fsm.ErrNotFound.
func Record(s *store.Store) (c model.Cluster, err error) {
	return fsm.Read(s, (*fsm.View).Cluster)
}
