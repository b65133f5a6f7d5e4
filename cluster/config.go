package cluster

import (
	"errors"
	"log/slog"
	"net"
	"time"

	"github.com/theseusd/theseus/cluster/consensus"
	"github.com/theseusd/theseus/cluster/pki"
	"github.com/theseusd/theseus/internal/trace"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store"
	"github.com/theseusd/theseus/store/fsm"
)

// Config holds a Node's dependencies and settings.
type Config struct {
	Store *store.Store
	Keys  *pki.Keys
	Dir   string // the data directory

	// Self describes this member: ID, name, API and Raft addresses, version, image, platform, incarnation,
	// boot and PID.
	Self model.Member
	// Hosts are the names and addresses for the API certificate.
	Hosts []string
	// Listener is the TCP member port. It may be inherited.
	Listener net.Listener

	// LeaderHint, if set, is the ID of the leader before this process re-executed. That member is
	// asked first.
	LeaderHint string

	// Init creates a single-member cluster with a new CA. It is ignored unless the data directory is empty.
	Init *fsm.ClusterInit
	// MayJoin, if set, is an extra check of a joiner's version. Joiners older than the cluster are refused
	// regardless.
	MayJoin func(cluster, joiner string) error
	// Join joins an existing cluster. It is ignored unless the data directory is empty.
	Join *pki.Invitation
	// MaxVoters, unless it is 0, makes a joiner an observer if the cluster has so many voters already.
	MaxVoters int

	// Traces, if set, records the spans of clients' requests.
	Traces *trace.Recorder
	Log    *slog.Logger

	wrapLog func(consensus.Log) consensus.Log // wraps the log to inject faults in tests
	hold    time.Duration                     // overrides holdLimit in tests
}

func (c Config) check() error {
	switch {
	case c.Store == nil || c.Keys == nil || c.Listener == nil || c.Log == nil:
		return errors.New("open the cluster member: store, keys, listener or log is missing")
	case c.Self.ID == "" || c.Self.Raft == "":
		return errors.New("open the cluster member: its id or raft address is missing")
	}
	return nil
}
