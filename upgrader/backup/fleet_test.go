package backup

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"log/slog"
	"slices"
	"sync"
	"testing"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/node"
	"github.com/theseusd/theseus/upgrader/node/nodetest"
)

// testCluster is an in-memory cluster.
type testCluster struct {
	t       *testing.T
	mu      sync.Mutex // guards index
	index   uint64
	members map[string]*testMember
}

// testMember is one member of a testCluster.
type testMember struct {
	nodetest.NoCluster
	testCluster *testCluster
	keeper      *Keeper
	store       *store.Store
	down        bool
	hangs       bool // calls to it never return
	answers     map[string]func(context.Context, json.RawMessage) (any, error)
	streams     map[string]func(context.Context, json.RawMessage) (io.ReadCloser, int64, error)
}

// newTestCluster returns a cluster at version 1.0.0.
func newTestCluster(t *testing.T, ids ...string) *testCluster {
	t.Helper()
	c := &testCluster{t: t, members: map[string]*testMember{}}
	for _, id := range ids {
		c.members[id] = c.addMember(id)
	}
	c.done(fsm.OpClusterInit, fsm.ClusterInit{Cluster: model.Cluster{ID: "c", Version: "1.0.0", Level: fsm.Level}, Admin: model.User{Name: "admin"}})
	for _, id := range ids {
		c.done(fsm.OpMemberReport, fsm.MemberReport{Member: c.members[id].keeper.Self})
	}
	return c
}

func (c *testCluster) addMember(id string) *testMember {
	c.t.Helper()
	dir := c.t.TempDir()
	s, err := store.Open(dir, store.Options{})
	c.do(err)
	c.t.Cleanup(func() {
		if err := s.Close(); err != nil {
			c.t.Error(err)
		}
	})
	m := &testMember{testCluster: c, store: s, answers: map[string]func(context.Context, json.RawMessage) (any, error){},
		streams: map[string]func(context.Context, json.RawMessage) (io.ReadCloser, int64, error){}}
	m.keeper = New(&node.Node{Records: s, Cluster: m, DataDir: dir, Log: slog.New(slog.DiscardHandler), Self: model.Member{ID: id, Name: "name-of-" + id, Version: "1.0.0"}})
	return m
}

func (c *testCluster) do(err error) {
	c.t.Helper()
	if err != nil {
		c.t.Fatal(err)
	}
}

func (c *testCluster) done(op fsm.Op, body any) {
	c.t.Helper()
	c.do(c.apply(fsm.New(op, body)).Err())
}

func (c *testCluster) apply(command fsm.Command) (a fsm.Answer) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.index++
	for _, id := range c.ids() {
		a = c.members[id].store.Apply([]store.Entry{{Index: c.index, Term: 1, Data: command.Encode()}})[0]
	}
	return a
}

func (c *testCluster) ids() (ids []string) {
	for id := range c.members {
		ids = append(ids, id)
	}
	slices.Sort(ids)
	return ids
}

func (s *testMember) Propose(_ context.Context, c fsm.Command) (fsm.Answer, error) {
	return s.testCluster.apply(c), nil
}

func (s *testMember) ReadIndex(context.Context) error { return nil }

func (s *testMember) Note(context.Context, model.AuditClass, string) error { return nil }

func (s *testMember) Handle(path string, answer func(context.Context, json.RawMessage) (any, error)) {
	s.answers[path] = answer
}

func (s *testMember) HandleStream(path string, answer func(context.Context, json.RawMessage) (io.ReadCloser, int64, error)) {
	s.streams[path] = answer
}

func (s *testMember) Call(ctx context.Context, member, path string, in, out any) error {
	to := s.testCluster.members[member]
	if to.down {
		return errors.New("connection refused")
	}
	if to.hangs {
		<-ctx.Done()
		return ctx.Err()
	}
	request, err := json.Marshal(in)
	if err != nil {
		return err
	}
	answer, err := to.answers[path](ctx, request)
	if err != nil || out == nil {
		return err
	}
	raw, err := json.Marshal(answer)
	if err != nil {
		return err
	}
	return json.Unmarshal(raw, out)
}

func (s *testMember) Fetch(ctx context.Context, member, path string, in any) (io.ReadCloser, int64, error) {
	request, err := json.Marshal(in)
	if err != nil {
		return nil, 0, err
	}
	return s.testCluster.members[member].streams[path](ctx, request)
}
