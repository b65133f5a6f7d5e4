package cluster

import (
	"bytes"
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/theseusd/theseus/cluster/consensus"
	"github.com/theseusd/theseus/cluster/datadir"
	"github.com/theseusd/theseus/cluster/pki"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store"
	"github.com/theseusd/theseus/store/fsm"
)

// testTimeout is how long a test waits for a condition.
const testTimeout = 5 * time.Minute

// harness is a cluster in one process: real TLS, real stores, real files.
type harness struct {
	t       testing.TB
	members []*member
	log     *journal
	subnet  uint32
}

// subnets gives each harness its own loopback addresses, so that no parallel test takes the port of a stopped member.
var subnets atomic.Uint32

// member is a harness member, running or stopped.
type member struct {
	t        testing.TB
	self     model.Member
	dir      string
	log      *slog.Logger
	listener net.Listener
	api      *httptest.Server
	full     atomic.Uintptr                     // if not 0, the errno with which Raft's writes fail
	unsaved  atomic.Bool                        // saving a term or a vote has failed
	received atomic.Int64                       // bytes of requests from other members
	ahead    time.Duration                      // its clock's offset
	mayJoin  func(cluster, joiner string) error // optional
	appends  sync.Mutex                         // hold it to block the member's appends

	store *store.Store
	keys  *pki.Keys
	node  *Node // nil while it is stopped
}

// newCluster starts n members, with the first as leader. Its cleanup checks that all running members have the
// same records.
func newCluster(t testing.TB, n int) *harness {
	t.Helper()
	h := &harness{t: t, log: &journal{t: t}, subnet: subnets.Add(1)}
	t.Cleanup(h.log.show)
	first := h.add("n1")
	first.open(Config{Init: &fsm.ClusterInit{
		Cluster: model.Cluster{ID: "test", Version: "1.0.0", Level: fsm.Level}, Admin: model.User{Name: "admin"}}})
	h.report(first) // as the daemon does; the leader reports joiners
	for i := 1; i < n; i++ {
		h.join(fmt.Sprintf("n%d", i+1))
	}
	t.Cleanup(h.close)
	return h
}

// add creates a member without opening it.
func (h *harness) add(name string) *member {
	h.t.Helper()
	m := &member{t: h.t, dir: h.t.TempDir(),
		log: slog.New(slog.NewTextHandler(h.log, &slog.HandlerOptions{Level: slog.LevelDebug})).With("member", name)}
	m.listen(fmt.Sprintf("127.%d.%d.%d:0", h.subnet/256, h.subnet%256, len(h.members)+1))
	id, err := datadir.LoadIdentity(m.dir)
	must(h.t, err)
	m.self = model.Member{ID: id.ID, Incarnation: id.Incarnation, Name: name, API: "https://" + name + ":8092",
		Raft: m.listener.Addr().String(), Version: "1.0.0", Image: "sha256:00", Platform: "linux/amd64"}
	h.members = append(h.members, m)
	return m
}

// join adds a member to the cluster through the first member.
func (h *harness) join(name string) *member {
	h.t.Helper()
	token, _, err := h.members[0].node.NewJoinToken(h.ctx(), time.Hour, 0)
	must(h.t, err)
	m := h.add(name)
	m.open(Config{Join: &pki.Invitation{URL: h.members[0].api.URL, Token: token}})
	return m
}

func (m *member) listen(address string) {
	m.t.Helper()
	l, err := net.Listen("tcp", address)
	must(m.t, err)
	m.listener = l
}

func (m *member) open(c Config) {
	m.t.Helper()
	must(m.t, m.tryOpen(c))
}

func (m *member) tryOpen(c Config) (err error) {
	m.t.Helper()
	if m.store, err = store.Open(m.dir, store.Options{Log: m.log}); err != nil {
		return err
	}
	if m.keys, err = pki.OpenKeys(m.dir); err != nil {
		return err
	}
	if m.ahead != 0 {
		m.keys.Clock.Wall = func() time.Time { return time.Now().Add(m.ahead) }
	}
	c.Store, c.Keys, c.Dir, c.Self, c.Log = m.store, m.keys, m.dir, m.self, m.log
	c.Hosts, c.Listener = []string{"127.0.0.1", "localhost"}, m.listener
	if tcp, is := m.listener.(*net.TCPListener); is {
		c.Listener = countingListener{tcp, &m.received}
	}
	c.hold = testTimeout // tests that expect a timeout set their own deadline
	c.wrapLog = func(l consensus.Log) consensus.Log { return failingDisk{l, m} }
	c.MayJoin = func(cluster, joiner string) error {
		if m.mayJoin == nil {
			return nil
		}
		return m.mayJoin(cluster, joiner)
	}
	ctx, cancel := context.WithTimeout(context.Background(), testTimeout)
	defer cancel()
	if m.node, err = Open(ctx, c); err != nil {
		return errors.Join(err, m.store.Close())
	}
	m.serveAPI()
	return nil
}

// serveAPI handles enrolments, as the daemon's API does.
func (m *member) serveAPI() {
	if m.api != nil {
		return
	}
	m.api = httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var q pki.JoinRequest
		status := http.StatusOK
		err := json.NewDecoder(r.Body).Decode(&q)
		var answer any
		if err == nil {
			answer, err = m.node.Enrol(WithActor(r.Context(), model.Actor{By: "a join token"}), q)
		}
		if err != nil {
			status, answer = http.StatusConflict, model.Error{Messages: []string{err.Error()}}
		}
		w.WriteHeader(status)
		json.NewEncoder(w).Encode(answer)
	}))
	m.api.TLS = &tls.Config{GetCertificate: func(hello *tls.ClientHelloInfo) (*tls.Certificate, error) { return m.keys.ServerCertificate(hello) }}
	m.api.Config.ErrorLog = slog.NewLogLogger(m.log.Handler(), slog.LevelDebug)
	m.api.StartTLS()
	// httptest adds a certificate of its own, which crypto/tls would prefer.
	m.api.TLS.Certificates = nil
}

// stop closes a member as a re-exec does: its listener stays open.
func (m *member) stop() {
	m.t.Helper()
	must(m.t, m.node.Park())
	m.shut()
}

// kill closes a member and its listener.
func (m *member) kill() {
	m.t.Helper()
	m.shut()
	m.listener = nil
}

func (m *member) shut() {
	m.t.Helper()
	must(m.t, m.node.Close())
	must(m.t, m.store.Close())
	m.node = nil
}

// start opens a stopped or killed member again.
func (m *member) start(c Config) {
	m.t.Helper()
	if m.listener == nil {
		m.listen(m.self.Raft)
	}
	must(m.t, m.listener.(*net.TCPListener).SetDeadline(time.Time{}))
	m.open(c)
}

func (h *harness) close() {
	h.t.Helper()
	if !h.t.Failed() {
		h.sameRecords()
	}
	for _, m := range h.members {
		if m.api != nil {
			m.api.Close()
		}
		if m.node != nil {
			m.node.Close()
			m.store.Close()
		}
		if m.listener != nil {
			m.listener.Close()
		}
	}
}

// disableRaftTimeout leaves only the followers' own leader check to start an election.
func (h *harness) disableRaftTimeout() {
	for _, m := range h.members {
		if m.node != nil && !m.node.Leading() {
			must(h.t, m.node.raft.Engine.ExpectHeartbeats(time.Hour))
		}
	}
}

// sameRecords waits until all running members are at one index, and compares
// their records there.
func (h *harness) sameRecords() {
	h.t.Helper()
	for _, m := range h.running() {
		must(h.t, m.node.ReadIndex(h.ctx()))
	}
	if all := h.running(); len(all) > 0 { // chunks do not advance the records' index, so write a command that does
		_, err := all[0].node.Propose(h.ctx(), fsm.New(fsm.OpProbe, fsm.Probe{Member: all[0].self.ID}))
		must(h.t, err)
	}
	eventually(h.t, "the members hold the same records", func() error {
		seen := map[string]string{}
		for _, m := range h.running() {
			must(h.t, m.store.View(func(v *fsm.View) error {
				digest, err := v.Digest()
				seen[fmt.Sprint(v.Index())+" "+digest] = m.self.Name
				return err
			}))
		}
		if len(seen) > 1 {
			return fmt.Errorf("index and digest: %v", seen)
		}
		return nil
	})
}

// running returns the healthy open members. If there is a leader, it returns only the voters.
func (h *harness) running() (all []*member) {
	leader := h.leading()
	for _, m := range h.members {
		if m.node != nil && m.store.Fault() == nil && (leader == nil || slices.Contains(leader.node.Voters(), m.self.ID)) {
			all = append(all, m)
		}
	}
	return all
}

func (h *harness) leading() *member {
	for _, m := range h.members {
		if m.node != nil && m.node.Leading() {
			return m
		}
	}
	return nil
}

// leader waits for a leader and returns it.
func (h *harness) leader() (leader *member) {
	h.t.Helper()
	eventually(h.t, "a member leads", func() error {
		if leader = h.leading(); leader == nil {
			return errors.New("no leader")
		}
		return nil
	})
	return leader
}

// ctx returns the context of an admin's request.
func (h *harness) ctx() context.Context {
	ctx, cancel := context.WithTimeout(WithActor(context.Background(), admin()), testTimeout)
	h.t.Cleanup(cancel)
	return ctx
}

func admin() model.Actor { return model.Actor{By: "admin"} }

// report proposes a member's record, as the daemon does at startup.
func (h *harness) report(m *member) {
	h.t.Helper()
	_, err := m.node.Propose(h.ctx(), fsm.New(fsm.OpMemberReport, fsm.MemberReport{Member: m.self}))
	must(h.t, err)
}

// write sets a profile through a member and fails the test if that fails.
func (m *member) write(name string) fsm.Answer {
	m.t.Helper()
	a, err := m.node.Propose(context.Background(), createProfile(name))
	must(m.t, err)
	must(m.t, a.Err())
	return a
}

// createProfile returns a command with a user as its actor, which this operation requires.
func createProfile(name string) fsm.Command {
	return fsm.New(fsm.OpProfileCreate, fsm.ProfileCreate{Profile: model.Profile{Name: name}}).GivenBy(admin(), fsm.FirstLevel)
}

func (m *member) profiles() (names []string) {
	m.t.Helper()
	must(m.t, m.store.View(func(v *fsm.View) error {
		all, err := v.Profiles()
		for _, p := range all {
			names = append(names, p.Name)
		}
		return err
	}))
	return names
}

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// eventually polls until holds returns nil. On timeout it fails with the last error.
func eventually(t testing.TB, what string, holds func() error) {
	t.Helper()
	var err error
	tick := time.Tick(2 * time.Millisecond)
	for end := time.Now().Add(testTimeout); time.Now().Before(end); <-tick {
		if err = holds(); err == nil {
			return
		}
	}
	t.Fatalf("timed out waiting until %s: %v", what, err)
}

// journal collects the members' log output, and prints it if the test fails.
type journal struct {
	t   testing.TB
	mu  sync.Mutex
	buf bytes.Buffer
}

func (j *journal) Write(p []byte) (int, error) {
	j.mu.Lock()
	defer j.mu.Unlock()
	return j.buf.Write(p)
}

// count returns the number of lines that contain all of words.
func (j *journal) count(words ...string) (n int) {
	j.mu.Lock()
	defer j.mu.Unlock()
	for line := range strings.Lines(j.buf.String()) {
		if !slices.ContainsFunc(words, func(w string) bool { return !strings.Contains(line, w) }) {
			n++
		}
	}
	return n
}

func (j *journal) show() {
	j.mu.Lock()
	defer j.mu.Unlock()
	if lines := j.buf.Bytes(); j.t.Failed() {
		j.t.Logf("end of the members' log:\n%s", lines[max(0, len(lines)-20000):])
	}
}
