package kv

import (
	"errors"
	"io"
	"maps"
	"math"
	"net"
	"net/http"
	"strings"
	"sync"
	"time"

	"github.com/hashicorp/raft"
)

// startRaft joins the peers' cluster, and bootstraps it on first use.
func startRaft(c config, values *table, stream *stream) (*raft.Raft, error) {
	store, err := openJournal(c.journalFile())
	if err != nil {
		return nil, err
	}
	settings := raft.DefaultConfig()
	settings.LocalID, settings.LogLevel = raft.ServerID(c.address), "warn"
	settings.LeaderLeaseTimeout = settings.HeartbeatTimeout
	settings.SnapshotThreshold = math.MaxUint64
	r, err := raft.NewRaft(settings, values, store, store, raft.NewDiscardSnapshotStore(), raft.NewNetworkTransport(stream, 3, requestTimeout, io.Discard))
	if err != nil {
		return nil, err
	}
	var cluster raft.Configuration
	for _, peer := range c.peers {
		cluster.Servers = append(cluster.Servers, raft.Server{ID: raft.ServerID(peer), Address: raft.ServerAddress(peer)})
	}
	if err := r.BootstrapCluster(cluster).Error(); err != nil && !errors.Is(err, raft.ErrCantBootstrap) {
		return nil, err
	}
	return r, nil
}

// table is the replicated state. A log entry is a key, a NUL and a value.
type table struct {
	mu     sync.Mutex
	values map[string]string
}

func (t *table) Apply(entry *raft.Log) any {
	key, value, _ := strings.Cut(string(entry.Data), "\x00")
	t.mu.Lock()
	defer t.mu.Unlock()
	t.values[key] = value
	return nil
}

func (t *table) get(key string) (value string, found bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	value, found = t.values[key]
	return value, found
}

func (t *table) all() map[string]string {
	t.mu.Lock()
	defer t.mu.Unlock()
	return maps.Clone(t.values)
}

func (t *table) Snapshot() (raft.FSMSnapshot, error) { return nil, errors.ErrUnsupported }
func (t *table) Restore(io.ReadCloser) error         { return errors.ErrUnsupported }

// stream carries Raft's connections over the HTTP port, so that an instance needs one address.
type stream struct {
	address  net.Addr
	accepted chan net.Conn
}

func (s *stream) Addr() net.Addr            { return s.address }
func (s *stream) Accept() (net.Conn, error) { return <-s.accepted, nil }
func (s *stream) Close() error              { return nil }

func (s *stream) ServeHTTP(w http.ResponseWriter, _ *http.Request) {
	conn, _, err := http.NewResponseController(w).Hijack()
	if err != nil {
		return
	}
	if _, err := conn.Write([]byte{0}); err != nil {
		conn.Close()
		return
	}
	s.accepted <- conn
}

func (s *stream) Dial(address raft.ServerAddress, timeout time.Duration) (net.Conn, error) {
	conn, err := net.DialTimeout("tcp", string(address), timeout)
	if err != nil {
		return nil, err
	}
	conn.SetDeadline(time.Now().Add(timeout))
	if _, err = io.WriteString(conn, "GET /raft HTTP/1.1\r\nHost: kv\r\n\r\n"); err == nil {
		_, err = io.ReadFull(conn, make([]byte, 1))
	}
	if err != nil {
		return nil, errors.Join(err, conn.Close())
	}
	return conn, conn.SetDeadline(time.Time{})
}
