package api

import (
	"bytes"
	"context"
	"crypto/rand"
	"crypto/tls"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/theseusd/theseus/api/metrics"
	"github.com/theseusd/theseus/api/rest"
	"github.com/theseusd/theseus/cluster"
	"github.com/theseusd/theseus/cluster/consensus"
	"github.com/theseusd/theseus/cluster/pki"
	"github.com/theseusd/theseus/internal/graceful"
	"github.com/theseusd/theseus/internal/testrig/gracefultest"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/control"
	"github.com/theseusd/theseus/upgrader/jobs"
	"github.com/theseusd/theseus/upgrader/node"
	"github.com/theseusd/theseus/upgrader/notify"
	"github.com/theseusd/theseus/upgrader/report"
	"github.com/theseusd/theseus/upgrader/stage"
)

// Limits of a request body.
const (
	bodyLimit = 1 << 20 // bytes
	nestLimit = 1000    // nesting depth
)

// Limits of a profile and of the profile list.
const (
	apiParamLimit = model.ProfileLimit / 2 // bytes of a value
	apiListPiece  = 1 << 20                // bytes that are sent at once
)

// soloCluster is a one-member cluster that applies proposals directly, without Raft.
type soloCluster struct {
	loopback
	store *store.Store

	mu      sync.Mutex // guards the fields below
	index   uint64
	reads   int   // consistent reads
	noIndex error // returned by ReadIndex
	noLead  bool
	removed bool
	unable  map[string]string
	unled   string
	refuse  error // returned by all other methods
	asked   []string
}

func (c *soloCluster) Propose(ctx context.Context, cmd fsm.Command) (fsm.Answer, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if actor, some := cluster.ActorOf(ctx); some {
		record, err := consensus.Record(c.store)
		if err != nil {
			return fsm.Answer{}, err
		}
		cmd = cmd.GivenBy(actor, record.Level)
	}
	if c.refuse != nil {
		return fsm.Answer{}, c.refuse
	}
	return c.apply(cmd.Encode()), nil
}

func (c *soloCluster) apply(data []byte) fsm.Answer {
	c.index++
	return c.store.Apply([]store.Entry{{Index: c.index, Term: 1, Data: data}})[0]
}

func (c *soloCluster) ReadIndex(context.Context) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.reads++
	return c.noIndex
}

func (c *soloCluster) Leader() (string, bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.noLead {
		return "", false
	}
	return "m1", true
}

func (c *soloCluster) State() consensus.State {
	c.mu.Lock()
	defer c.mu.Unlock()
	return consensus.State{Term: 1, Committed: c.index, Applied: c.index, Last: c.index, Leader: "m1", Leads: true, Silent: -1, Members: 1, Voters: 1}
}

func (c *soloCluster) Quorum() (there, known bool) { return !c.noLead, true }

func (c *soloCluster) Removed() bool { return c.removed }

func (c *soloCluster) Unable() map[string]string { return c.unable }

func (c *soloCluster) NoLeader() string { return c.unled }

func (c *soloCluster) ask(what string) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.asked = append(c.asked, what)
	return c.refuse
}

func (c *soloCluster) Peers(context.Context) ([]model.Peer, error) {
	return []model.Peer{{ConsensusID: "m1", Leader: true}}, nil
}
func (c *soloCluster) Remove(_ context.Context, member string) error {
	return c.ask("remove " + member)
}
func (*soloCluster) SetRole(context.Context, string, bool) error { return nil }
func (c *soloCluster) HandOver(_ context.Context, to string) error {
	return c.ask("hand over to " + to)
}
func (c *soloCluster) NewJoinToken(_ context.Context, ttl time.Duration, uses int) (string, time.Time, error) {
	return "print.secret", time.Unix(0, 0).Add(ttl), c.ask(fmt.Sprintf("join token for %s and %d", ttl, uses))
}
func (c *soloCluster) RevokeJoinToken(_ context.Context, name string) error {
	return c.ask("revoke join token " + name)
}
func (c *soloCluster) CAs(context.Context) ([]model.CA, error) {
	return []model.CA{{Fingerprint: "ab", State: "current", Until: "2046-01-01T00:00:00Z", Pending: []string{}}}, nil
}
func (c *soloCluster) RotateCA(context.Context) error { return c.ask("rotate the CA") }
func (c *soloCluster) RetireCA(context.Context) error { return c.ask("retire the CA") }
func (c *soloCluster) Enrol(_ context.Context, r pki.JoinRequest) (pki.JoinAnswer, error) {
	if r.CSR == "" {
		return pki.JoinAnswer{}, model.Problemf(model.Malformed, "join: there is no CSR")
	}
	return pki.JoinAnswer{ClusterID: "c1", Peers: []pki.JoinPeer{}}, c.ask("enrol " + r.ID + " with " + r.Token)
}

// joiner is the body of a join request whose token is "tk".
const joiner = `{"Token":"tk","ID":"m4","Name":"n4","API":"https://127.0.0.4:8092","Raft":"127.0.0.4:8093","Version":"1.0.0","Platform":"linux/amd64","Incarnation":"i","CSR":"PEM"}`

// leading is a member that is always the leader.
type leading struct{ silent }

func (leading) Voters() []string            { return []string{"m1"} }
func (leading) Leading() bool               { return true }
func (leading) Leadership() <-chan struct{} { return nil }

// script is a fake upgrader whose results the test sets.
type script struct {
	mu       sync.Mutex // guards the fields below
	profile  *model.Profile
	came     stage.Outcome
	unstaged model.Unstaged
	exec     control.ExecAnswer
	err      error
	got      []byte // the last body
	by       string
	in       stage.Request                                   // the last upload request
	upload   func(ctx context.Context, body io.Reader) error // if set, replaces reading the whole upload
	asked    int                                             // number of status queries
	issues   []string
	report   model.CheckReport

	verified model.VerifyReport
	plan     func(to string, known []string) (model.Plan, error)

	passes   map[string]model.Pass // by secret
	progress model.MigrationReport
	figures  report.Figures
}

// newScript returns a script with default results.
func newScript() *script {
	return &script{report: model.CheckReport{Findings: []model.Finding{}, Members: []model.CheckMember{}},
		verified: model.VerifyReport{Findings: []model.Finding{}, Members: []model.VerifyMember{}, Notes: []string{}},
		progress: model.MigrationReport{State: "none", Migrations: []model.MigrationProgress{}}}
}

func (s *script) Pass(secret string) (model.Pass, bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	p, ok := s.passes[secret]
	return p, ok
}

func (s *script) Progress(context.Context) (model.MigrationReport, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.asked++
	return s.progress, s.err
}

func (s *script) Report(_ context.Context, body []byte) (model.CheckReport, error) {
	s.got = body
	return s.report, s.err
}

func (s *script) Plan(ctx context.Context, to string, known []string) (model.Plan, error) {
	if s.plan != nil {
		return s.plan(to, known)
	}
	return model.Plan{Hops: []model.Hop{}}, s.err
}

func (s *script) Verify(context.Context) (model.VerifyReport, error) { return s.verified, s.err }

func (s *script) MayStop(_ context.Context, member string) (model.Absence, error) {
	return model.Absence{Member: member, Voters: 3, Left: 2, Quorum: 2, Notes: []string{}}, s.err
}

func (s *script) Stage(ctx context.Context, in stage.Request) (model.BlobInfo, stage.Outcome, error) {
	if s.upload != nil {
		return model.BlobInfo{}, 0, s.upload(ctx, in.Body)
	}
	raw, err := io.ReadAll(in.Body)
	s.mu.Lock()
	defer s.mu.Unlock()
	s.got, s.by, s.in = raw, in.By, in
	return model.BlobInfo{Path: "sha256:00", Size: int64(len(raw))}, s.came, errors.Join(err, s.err)
}

func (s *script) Inline(ctx context.Context, in stage.Request) (model.BlobInfo, stage.Outcome, error) {
	return s.Stage(ctx, in)
}

func (s *script) Received(_ context.Context, _, digest string) (stage.Received, error) {
	return stage.Received{Path: "sha256:" + digest, Size: 3, Total: 5}, s.err
}

func (s *script) Start(_ context.Context, body []byte, by string) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.got, s.by = body, by
	return s.err
}

func (s *script) Unstage(_ context.Context, by string) (model.Unstaged, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.by = by
	return s.unstaged, s.err
}

func (s *script) Cancel(_ context.Context, by string) error {
	s.by = by
	return s.err
}

func (s *script) Complete(_ context.Context, body []byte, by string) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.got, s.by = body, by
	return s.err
}

func (s *script) Pause(_ context.Context, by string) error  { return s.steered("pause", by) }
func (s *script) Resume(_ context.Context, by string) error { return s.steered("resume", by) }
func (s *script) RollbackIgnoring(_ context.Context, by string, ignore []string) error {
	return s.steered(strings.Join(append([]string{"rollback"}, ignore...), " "), by)
}

func (s *script) Return(_ context.Context, q control.ReturnRequest) (id string, err error) {
	return "", s.steered(fmt.Sprint("return ", q.Version, " ", q.DataFits), q.By)
}

func (s *script) steered(how, by string) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.got, s.by = []byte(how), by
	return s.err
}

func (s *script) Figures() (report.Figures, error) { return s.figures, s.err }

// process is a fake Process with normal values.
type process struct{}

func (process) Connections() int          { return 2 }
func (process) Size() (store.Size, error) { return store.Size{Free: 1}, nil }
func (process) Certificate() (*tls.Certificate, error) {
	return &tls.Certificate{Certificate: [][]byte{[]byte("leaf"), []byte("ca")}, PrivateKey: "secret of the inside"}, nil
}
func (process) Report() MemberReport { return MemberReport{} }
func (process) Secrets() []string    { return []string{"known-password"} }
func (process) LostLines() int64     { return 0 }
func (process) Certificates() map[string]time.Time {
	return map[string]time.Time{"ca": time.Unix(2e9, 0)}
}

func (*script) ServiceCalls() ([]string, error) { return nil, nil }

func (s *script) Issues() ([]string, error) { return s.issues, nil }

func (s *script) Features() ([]model.Feature, error) {
	return []model.Feature{{Name: "pause", Active: true}}, s.err
}

func (s *script) Exec() (control.ExecAnswer, error) { return s.exec, s.err }

func (s *script) Profile() (model.Profile, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.asked++
	if s.profile == nil {
		return model.Profile{}, model.Problemf(model.NotFound, "nothing is staged").About("profiles", model.TrackingProfile)
	}
	p := *s.profile
	p.Name = model.TrackingProfile
	p.Fill()
	return p, nil
}

func (s *script) ProfileOf(string) (model.Profile, error) { return s.Profile() }
func (s *script) Runs(bool) ([]model.Run, error)          { return []model.Run{}, s.err }

func (s *script) Continue(ctx context.Context, _ []byte, by string) error { return s.Resume(ctx, by) }
func (s *script) Stop(ctx context.Context, by string) (model.Unstaged, error) {
	return s.Unstage(ctx, by)
}

func (s *script) StartRestart(_ context.Context, name string, _ []byte, _ string) (string, error) {
	return "", model.Problemf(model.NotFound, "no host has adopted a service %q", name)
}

// steered wraps a runner's jobs, and records the requests to control a migration.
type steered struct {
	*jobs.Runner
	asked string
	err   error
}

func (s *steered) Pause(_ context.Context, id, by string) (model.Job, error) {
	return s.ask("pause "+id+" by "+by, id)
}
func (s *steered) Resume(_ context.Context, id, by string) (model.Job, error) {
	return s.ask("resume "+id+" by "+by, id)
}
func (s *steered) Pace(_ context.Context, id, by string, rate int64) (model.Job, error) {
	return s.ask(fmt.Sprintf("pace %s by %s: %d", id, by, rate), id)
}
func (s *steered) ask(what, id string) (model.Job, error) {
	s.asked = what
	return model.Job{ID: id, State: model.JobRunning}, s.err
}

// secretHash is the hash of "secret" at minimum cost. A real one takes half a second under the race detector.
const secretHash = "$argon2id$v=19$m=8,t=1,p=1$c2FsdHNhbHRzYWx0c2FsdA$fIbdC2xakJ6cNlONBQKde0ZQtJof49m9l+7mj3O30mA"

// member is an API on a real store, with user admin, password "secret".
type member struct {
	*API
	t        testing.TB
	cluster  *soloCluster
	upgrader *script
	jobs     *steered
	hosts    *fakeHosts
	work     chan error // the result of the next attempt of the job "work"
	logged   *bytes.Buffer
	level    *slog.LevelVar // the log level
	basic    string
}

func newMember(t testing.TB) *member {
	return newMemberOf(t, model.Cluster{ID: "c1", Version: "1.0.0"})
}

// newMemberOf is newMember for another cluster.
func newMemberOf(t testing.TB, c model.Cluster) *member { return newMemberFor(t, c, "admin") }

// newMemberFor is newMemberOf where the user has another role.
func newMemberFor(t testing.TB, c model.Cluster, role string) *member {
	t.Helper()
	s, err := store.Open(t.TempDir(), store.Options{})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := s.Close(); err != nil {
			t.Errorf("close the store: %v", err)
		}
	})
	m := &member{t: t, cluster: &soloCluster{loopback: loopback{}, store: s}, upgrader: newScript(), hosts: &fakeHosts{}, logged: &bytes.Buffer{}, level: new(slog.LevelVar), work: make(chan error)}
	m.jobs = &steered{Runner: jobs.New(jobs.Config{Node: m.node(),
		Actions: map[string]jobs.Action{"work": m.doWork},
		Carried: func(string) (c fsm.JobMigrate, known bool, err error) { return c, false, nil }})}
	m.level.Set(slog.LevelDebug)
	m.API = New(slog.New(slog.NewTextHandler(&locked{w: m.logged}, &slog.HandlerOptions{Level: m.level})))
	m.basic = "Basic " + base64.StdEncoding.EncodeToString([]byte("admin:secret"))
	must(t, m.cluster, fsm.OpClusterInit, fsm.ClusterInit{
		Cluster: c,
		Admin:   model.User{Name: "admin", Password: secretHash, Role: role}})
	return m
}

// node returns the member as the real parts of the upgrader see it.
func (m *member) node() *node.Node {
	return &node.Node{Self: model.Member{ID: "m1", Name: "n1", Boot: "b"}, Records: m.cluster.store, Store: m.cluster.store,
		Cluster: leading{silent{soloCluster: m.cluster}}, Log: newQuiet()}
}

// doWork logs its start, and returns the result that the test sends.
func (m *member) doWork(ctx context.Context, a *jobs.Attempt) error {
	a.Log("it began")
	if err := a.Save(ctx, 1, 2, "half"); err != nil {
		return err
	}
	select {
	case err := <-m.work:
		return err
	case <-ctx.Done():
		return ctx.Err()
	}
}

// runJobs runs the jobs until the test ends.
func (m *member) runJobs(t testing.TB) {
	t.Helper()
	ctx, cancel := context.WithCancel(context.Background())
	ended := make(chan error, 1)
	go func() { ended <- m.jobs.Run(ctx) }()
	t.Cleanup(func() {
		cancel()
		<-ended
	})
}

// newSecret returns a well-formed but unknown token.
func newSecret() string {
	return base64.RawURLEncoding.EncodeToString([]byte((rand.Text() + rand.Text())[:32]))
}

// newQuiet returns a logger at the daemon's default level, which omits requests.
func newQuiet() *slog.Logger {
	return slog.New(slog.NewTextHandler(io.Discard, &slog.HandlerOptions{Level: slog.LevelInfo}))
}

// readyMember returns a member that is ready to serve.
func readyMember(t testing.TB) *member {
	m := newMember(t)
	m.SetReady(m.deps())
	return m
}

// notifier lists the recorded receivers, and sends nothing.
type notifier struct{ *notify.Sender }

func (notifier) Test(context.Context, string) ([]model.NotifyTest, error) {
	return []model.NotifyTest{{Member: "n1"}}, nil
}

func (m *member) deps() Deps {
	return Deps{
		Self:  model.Member{ID: "m1", Name: "n1", API: "https://127.0.0.1:8092", Raft: "127.0.0.1:8093", Version: "1.0.0", Platform: "linux/amd64"},
		Store: m.cluster.store, Keys: &stage.Keys{Node: m.node()}, Tail: sampleTail(),
		Process: process{}, Cluster: m.cluster, Upgrader: oneService{}, Restarts: failedRestart{}, Hosts: m.hosts, Jobs: m.jobs,
		Status: m.upgrader, Control: m.upgrader, Uploads: m.upgrader, Checker: m.upgrader, Verifier: m.upgrader, Absence: m.upgrader,
		Backups: backupScript{m.upgrader}, Migrations: m.upgrader,
		Notifier: notifier{&notify.Sender{Node: m.node()}},
	}
}

// oneService is a fake for a cluster whose hosts have adopted one service, kv.
type oneService struct{}

func (oneService) Services(context.Context) ([]model.Service, error) {
	return []model.Service{{Name: "kv", Version: "1.0.0", Members: []model.ServiceMember{{Name: "n1", Version: "1.0.0", Image: "sha256:tree", Healthy: true}}}}, nil
}

func (oneService) ClientNotes(context.Context, string) (map[string][]string, error) { return nil, nil }

func (oneService) ServiceBackups(context.Context, string) (map[string]model.HostBackups, error) {
	return nil, nil
}

func must(t testing.TB, c *soloCluster, op fsm.Op, body any) {
	t.Helper()
	answer, err := c.Propose(context.Background(), fsm.New(op, body))
	if err := errors.Join(err, answer.Err()); err != nil {
		t.Fatalf("%s: %v", op, err)
	}
}

// locked is a writer that is safe for concurrent use.
type locked struct {
	mu sync.Mutex // guards w
	w  io.Writer
}

func (l *locked) Write(p []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.w.Write(p)
}

// do sends an authenticated request directly to the handler.
func (m *member) do(method, path, body string, header ...string) *httptest.ResponseRecorder {
	r := httptest.NewRequest(method, path, strings.NewReader(body))
	finite(r)
	r.Header.Set("Authorization", m.basic)
	for i := 0; i+1 < len(header); i += 2 {
		r.Header.Set(header[i], header[i+1])
	}
	w := httptest.NewRecorder()
	m.ServeHTTP(w, r)
	return w
}

// finite makes a streaming request end on its own.
func finite(r *http.Request) {
	if r.Method == http.MethodGet && r.URL.Path == "/api/v3/events" {
		r.URL.RawQuery += "&once=true"
	}
}

// want sends one request and checks the status and, unless it is "", the body.
func (m *member) want(t *testing.T, method, path, body string, status int, answer string) *httptest.ResponseRecorder {
	t.Helper()
	w := m.do(method, path, body)
	if w.Code != status {
		t.Fatalf("%s %s: got %d %s, want %d", method, path, w.Code, w.Body, status)
	}
	if got := strings.TrimSpace(w.Body.String()); answer != "" && got != answer {
		t.Fatalf("%s %s: got %s, want %s", method, path, got, answer)
	}
	checkShape(t, method+" "+path, w.Result(), w.Body.Bytes())
	return w
}

// checkShape checks the invariants of every response.
func checkShape(t *testing.T, what string, r *http.Response, body []byte) {
	t.Helper()
	kind := r.Header.Get("Content-Type")
	if kind == "text/event-stream" && r.StatusCode == http.StatusOK {
		return // a stream has no known length
	}
	others := []string{rest.TextKind, metrics.Kind, "text/html; charset=utf-8", "application/octet-stream"}
	if kind != "application/json" && kind != "application/yaml" && !(slices.Contains(others, kind) && r.StatusCode < 400) {
		t.Errorf("%s: content type %q", what, kind)
	}
	if got := r.Header.Get("Content-Length"); got != fmt.Sprint(len(body)) && r.Request == nil {
		t.Errorf("%s: Content-Length %q of %d bytes", what, got, len(body))
	}
	if r.StatusCode < 400 {
		return
	}
	var e model.Error
	d := json.NewDecoder(bytes.NewReader(body))
	d.DisallowUnknownFields()
	if err := d.Decode(&e); err != nil {
		t.Errorf("%s: %d %q is not a model.Error: %v", what, r.StatusCode, body, err)
		return
	}
	if e.Code != r.StatusCode || e.Type == "" || len(e.Messages) == 0 || e.Messages[0] == "" {
		t.Errorf("%s: %d %s lacks the code, type or message", what, r.StatusCode, body)
	}
}

// site is a TLS listener with the current API server.
type site struct{ *gracefultest.Site }

func newSite(t testing.TB) site { return site{gracefultest.New(t)} }

// serve starts a server; it is shut down at the end of the test at the latest.
func (s site) serve(t testing.TB, a *API, left ...net.Conn) *graceful.Server {
	t.Helper()
	srv, err := graceful.NewServer(s.Listener, left, s.TLS, a, newQuiet())
	if err != nil {
		t.Fatal(err)
	}
	s.Run(t, srv)
	return srv
}

// eventually waits up to five minutes for a condition.
func (m *member) eventually(t testing.TB, what string, is func() bool) {
	t.Helper()
	over := time.After(5 * time.Minute)
	for {
		changed := m.cluster.store.Changed()
		if is() {
			return
		}
		select {
		case <-changed:
		case <-over:
			t.Fatalf("timed out waiting for %s", what)
		}
	}
}
