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

	"github.com/theseusd/theseus/cluster/port"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store"
	"github.com/theseusd/theseus/store/boltfile"
)

// Config holds a Raft's dependencies and settings.
type Config struct {
	Store *store.Store
	Self  model.Member // this member's ID and advertised address
	Port  *port.Port
	Dir   string // the data directory
	// Barred makes the log refuse appends and votes until Disk.Admit is called. It is set for a joiner, which
	// may have lost the record of its earlier votes and acknowledgements.
	Barred bool
	// Disk, if set, is used instead of the store's log.
	Disk Log
	Log  *slog.Logger
}

// Raft is one member's Raft instance.
type Raft struct {
	Disk    *Disk
	Contact *Contact
	Engine  *Engine
	Chunks  *ChunkCodec

	store     *store.Store
	self      model.Member
	dir       string
	log       *slog.Logger
	port      *port.Port
	raft      *raft.Raft
	logs      *chunkLog // Disk, behind a cache
	transport *raft.NetworkTransport
	lead      leadership
	followers followers
	feed      *feed
	stall     stall
	inbound   links                  // by member ID
	outbound  links                  // by address
	vouched   atomic.Pointer[string] // the leader's ID, as reported by another member

	inbox    chan raft.RPC                   // requests for the local Raft
	answered chan *raft.AppendEntriesRequest // capacity 1; a heartbeat that is answered, and not yet in the inbox

	resized    chan struct{}   // capacity 1; signals a change of the configuration
	ended      chan struct{}   // closed when raft has ended
	started    chan struct{}   // closed once the field raft is set
	stopped    raft.Future     // set by Stop
	lifetime   context.Context // cancelled before Stop
	running    sync.WaitGroup
	compaction sync.Mutex // held while the log is compacted
}

// Open starts Raft. Cancel lifetime before calling Stop, to release the goroutines that wait for Raft.
func Open(lifetime context.Context, c Config) (*Raft, error) {
	if c.Disk == nil {
		c.Disk = c.Store.Log()
	}
	r := &Raft{store: c.Store, self: c.Self, dir: c.Dir, log: c.Log, port: c.Port, Disk: newDisk(lifetime, c.Disk, c.Dir, c.Barred, c.Store),
		Contact: newContact(), Chunks: newChunkCodec(c.Store), inbox: make(chan raft.RPC), answered: make(chan *raft.AppendEntriesRequest, 1),
		resized: make(chan struct{}, 1), ended: make(chan struct{}), started: make(chan struct{}), lifetime: lifetime}
	r.feed = newFeed(r.configuration)
	r.lead.changed, r.stall.changed = make(chan struct{}), r.Disk.signal
	cache, err := newChunkLog(r.Disk, r.Elected)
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
		return raft.NewRaft(conf, applier{c.Store, lines.add, r.configured}, rewindable{cache}, r.Disk, c.Store.Snapshots(), transport{r.transport, r})
	})
	if err != nil {
		r.transport.Close()
		close(r.ended)
		return nil, fmt.Errorf("start raft: %w", err)
	}
	r.Engine = &Engine{raft: r.raft, owner: r}
	close(r.started)
	r.running.Go(r.watchLeadership)
	r.running.Go(heartbeater{r}.run)
	return r, nil
}

// configured is called after a change of the configuration.
func (r *Raft) configured() {
	r.port.Recheck()
	r.signalResize()
}

func (r *Raft) signalResize() {
	select {
	case r.resized <- struct{}{}:
	default:
	}
}

// newRaft calls start and returns an error if the log is damaged. Raft panics on such read errors.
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

// Stop begins Raft's shutdown. Close the port before calling Wait, or Raft may block on its connections.
func (r *Raft) Stop() {
	r.stopped = r.raft.Shutdown()
	r.transport.Close() // otherwise Raft logs an error when its listener closes
}

// Wait waits until Raft has shut down.
func (r *Raft) Wait() {
	r.transport.CloseStreams()
	r.stopped.Error() // blocks; always nil (raft's future.go)
	close(r.ended)
	r.running.Wait()
}

// await waits for a Raft future, for ctx, or for the node to close. Raft never resolves the futures that are
// still in its apply channel at shutdown.
func (r *Raft) await(ctx context.Context, f raft.Future) error {
	done := make(chan error, 1)
	go func() { done <- f.Error() }()
	select {
	case err := <-done:
		return err
	case <-r.lifetime.Done():
		return raft.ErrRaftShutdown
	case <-ctx.Done():
		return ctx.Err()
	}
}

// enqueueTimeout converts ctx's deadline to Raft's timeout for starting an operation.
func enqueueTimeout(ctx context.Context) time.Duration {
	end, ok := ctx.Deadline()
	if !ok {
		return rpcTimeout
	}
	return max(time.Until(end), time.Millisecond) // never return zero, which Raft treats as no timeout
}
