package cluster

import (
	"errors"
	"log/slog"
	"net"
	"time"

	"github.com/theseusd/theseus/cluster/consensus"
	"github.com/theseusd/theseus/cluster/join"
	"github.com/theseusd/theseus/cluster/pki"
	"github.com/theseusd/theseus/internal/trace"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store"
	"github.com/theseusd/theseus/store/fsm"
)

// Config is what a Node is made of.
type Config struct {
	Store *store.Store
	Keys  *pki.Keys
	Dir   string // the data directory

	// Self is this member as it reports itself: id, name, API, raft address,
	// version, image, platform, incarnation, boot, PID.
	Self model.Member
	// Hosts are the names and addresses in the certificate of this member's API.
	Hosts []string
	// Listener is the member-to-member port, TCP; it may be inherited.
	Listener net.Listener

	// LeaderHint is the id of the member that led when the previous image of
	// this process ended; it is asked first. It may be empty.
	LeaderHint string

	// Init makes a cluster of one of an empty data directory. Its CA is made
	// here. It is ignored once there is state.
	Init *fsm.ClusterInit
	// MayJoin is why a joiner of one version may not come to a cluster at another
	// that is not newer, or nil; without it every one may.
	MayJoin func(cluster, joiner string) error
	// Join makes an empty data directory a member of a cluster. It is ignored
	// once there is state.
	Join *join.Invitation

	// Traces takes the spans of what is done on behalf of clients; nil: nothing is recorded.
	Traces *trace.Recorder
	Log    *slog.Logger

	before func(consensus.Log) consensus.Log // a log that fails when a test wants it to; nil
	hold   time.Duration                     // replaces route.HoldLimit in tests; 0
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
