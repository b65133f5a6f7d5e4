package consensus

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"github.com/theseusd/theseus/cluster/internal/chunkwire"
	"github.com/theseusd/theseus/cluster/port"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store"
	"github.com/theseusd/theseus/store/boltfile"
)

// Config is what a Raft is made of.
type Config struct {
	Store *store.Store
	Self  model.Member // its id, and the address that the others know it by
	Port  *port.Port
	Dir   string // the data directory
	// Barred is that the log takes nothing until Disk.Admit: this member is yet to be
	// added, and does not know what it promised the others.
	Barred bool
	// Disk stands before the log of the store, if it is not nil.
	Disk Log
	Log  *slog.Logger
}

// Raft is one member's.
type Raft struct {
	Disk    *Disk
	Contact *Contact
	Engine  *Engine
	Chunks  *chunkwire.Codec

	store     *store.Store
	self      model.Member
	dir       string
	log       *slog.Logger
	port      *port.Port
	raft      *raft.Raft
	logs      raft.LogStore // the disk's, behind a cache
	transport *raft.NetworkTransport
	lead      leadership
	followers followers
	stall     stall
	inbound   links                  // by the id of the member
	outbound  links                  // by address
	vouched   atomic.Pointer[string] // who leads, by the word of another member

	inbox      chan raft.RPC   // what raft here is sent
	role       chan struct{}   // has room for one: see lockRole
	ended      chan struct{}   // closed when raft has ended
	started    chan struct{}   // closed when raft is there
	stopped    raft.Future     // of Stop
	life       context.Context // ends before Stop
	running    sync.WaitGroup
	compaction sync.Mutex // held while the log is compacted
}

// Open starts raft. Life has ended when Stop is called, and whoever waits for raft then
// goes on.
func Open(life context.Context, c Config) (*Raft, error) {
	if c.Disk == nil {
		c.Disk = c.Store.Log()
	}
	r := &Raft{store: c.Store, self: c.Self, dir: c.Dir, log: c.Log, port: c.Port, Disk: newDisk(life, c.Disk, c.Dir, c.Barred, c.Store),
		Contact: newContact(), Chunks: chunkwire.New(c.Store), inbox: make(chan raft.RPC), role: make(chan struct{}, 1),
		ended: make(chan struct{}), started: make(chan struct{}), life: life}
	r.lead.changed, r.stall.changed = make(chan struct{}), r.Disk.signal
	cache, err := raft.NewLogCache(cachedEntries, r.Disk)
	if err != nil {
		return nil, fmt.Errorf("open the cluster member: %w", err)
	}
	r.logs = cache
	conf := settings(c.Self.ID, c.Log)
	r.transport = raft.NewNetworkTransportWithConfig(&raft.NetworkTransportConfig{
		Stream: stream{r}, MaxPool: pooledConns, MaxRPCsInFlight: rpcsInFlight, Timeout: rpcTimeout, Logger: conf.Logger,
	})
	r.running.Go(func() { receiver{r}.run(r.transport.Consumer()) })
	lines := transcript{self: c.Self.ID, leads: r.leads, log: c.Log}
	r.raft, err = newRaft(func() (*raft.Raft, error) {
		return raft.NewRaft(conf, applier{c.Store, lines.add, c.Port.Recheck}, rewindable{cache}, r.Disk, c.Store.Snapshots(), transport{r.transport, r})
	})
	if err != nil {
		r.transport.Close()
		close(r.ended)
		return nil, fmt.Errorf("start raft: %w", err)
	}
	r.Engine = &Engine{raft: r.raft}
	close(r.started)
	r.running.Go(r.watchLeadership)
	r.running.Go(beat{r}.run)
	return r, nil
}

// newRaft has a damaged log be an error: raft panics with what reading it answers.
func newRaft(start func() (*raft.Raft, error)) (r *raft.Raft, err error) {
	defer func() {
		what := recover()
		if cause, is := what.(error); is && errors.As(cause, new(*boltfile.DamagedError)) {
			err = cause
		} else if what != nil {
			panic(what)
		}
	}()
	return start()
}

// Stop ends raft, and Wait returns when it has ended. In between the port is closed: it
// ends what raft would wait for.
func (r *Raft) Stop() {
	r.stopped = r.raft.Shutdown()
	r.transport.Close() // raft would report the end of its lane as an error otherwise
}

// Wait returns when raft has ended.
func (r *Raft) Wait() {
	r.transport.CloseStreams()
	r.stopped.Error() // waits; it is always nil, says raft's future.go
	close(r.ended)
	r.running.Wait()
}

// await waits for one of raft's futures, for ctx, or for the end of life: raft never
// answers what is still in its apply channel when it shuts down.
func (r *Raft) await(ctx context.Context, f raft.Future) error {
	done := make(chan error, 1)
	go func() { done <- f.Error() }()
	select {
	case err := <-done:
		return err
	case <-r.life.Done():
		return raft.ErrRaftShutdown
	case <-ctx.Done():
		return ctx.Err()
	}
}

// patience is how long raft may take to begin what ctx bounds.
func patience(ctx context.Context) time.Duration {
	end, ok := ctx.Deadline()
	if !ok {
		return rpcTimeout
	}
	return max(time.Until(end), time.Millisecond) // zero means for ever to raft
}
