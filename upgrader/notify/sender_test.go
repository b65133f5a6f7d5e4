package notify

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/node"
	"github.com/theseusd/theseus/upgrader/node/nodetest"
)

// records is one store shared by all members of a test cluster.
type records struct {
	*store.Store
	mu    sync.Mutex // guards index; held while a command is applied
	index uint64
}

func (r *records) propose(c fsm.Command) (fsm.Answer, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.index++
	return r.Apply([]store.Entry{{Index: r.index, Term: 1, Data: c.Encode()}})[0], r.Fault()
}

// testMember is one member's view of the test cluster.
type testMember struct {
	nodetest.NoCluster
	*records
	mu     sync.Mutex // guards the fields below
	leads  bool
	change chan struct{}
	cut    bool          // its proposals fail
	polled chan struct{} // signals each call of Leading to a waiting test
}

func (p *testMember) Propose(_ context.Context, c fsm.Command) (fsm.Answer, error) {
	p.mu.Lock()
	cut := p.cut
	p.mu.Unlock()
	if cut {
		return fsm.Answer{}, errors.New("there is no leader")
	}
	return p.propose(c)
}

func (p *testMember) Call(context.Context, string, string, any, any) error { return nil }
func (p *testMember) ReadIndex(context.Context) error                      { return nil }

func (p *testMember) Leading() bool {
	select {
	case p.polled <- struct{}{}:
	default:
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.leads
}

func (p *testMember) Leadership() <-chan struct{} {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.change
}

func (p *testMember) lead(leads bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.leads = leads
	close(p.change)
	p.change = make(chan struct{})
}

// hook is a webhook that can be down.
type hook struct {
	*httptest.Server
	mu        sync.Mutex // guards the fields below
	down      bool
	asked     int
	got       map[string]int    // deliveries by message id
	types     map[string]string // by id
	requested chan struct{}     // signals a request; capacity 1
}

func newHook(t *testing.T) *hook {
	h := &hook{got: map[string]int{}, types: map[string]string{}, requested: make(chan struct{}, 1)}
	h.Server = httptest.NewServer(h)
	t.Cleanup(h.Close)
	return h
}

func (h *hook) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	var body struct{ Type string }
	raw, _ := io.ReadAll(r.Body)
	_ = json.Unmarshal(raw, &body)
	h.mu.Lock()
	defer h.mu.Unlock()
	h.asked++
	if h.down {
		w.WriteHeader(http.StatusBadGateway)
	} else {
		h.got[r.Header.Get("Webhook-Id")]++
		h.types[r.Header.Get("Webhook-Id")] = body.Type
	}
	select {
	case h.requested <- struct{}{}:
	default:
	}
}

// until waits until a condition holds, checking after each request.
func (h *hook) until(t *testing.T, is func() bool) {
	t.Helper()
	for limit := time.After(5 * time.Minute); ; {
		h.mu.Lock()
		done := is()
		h.mu.Unlock()
		if done {
			return
		}
		select {
		case <-h.requested:
		case <-limit:
			t.Fatal("the webhook is not called")
		}
	}
}

func (h *hook) set(down bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.down = down
}

func (r *records) must(t *testing.T, commands ...fsm.Command) {
	t.Helper()
	for _, c := range commands {
		if a, err := r.propose(c); err != nil || a.Err() != nil {
			t.Fatalf("%s: %v, %v", c.Op, err, a.Err())
		}
	}
}

func newRecords(t *testing.T) *records {
	t.Helper()
	s, err := store.Open(t.TempDir(), store.Options{})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { s.Close() })
	r := &records{Store: s}
	archive := model.Archive{Digest: "ab", Version: "1.1.0"}
	r.must(t,
		fsm.New(fsm.OpClusterInit, fsm.ClusterInit{Cluster: model.Cluster{ID: "c", Version: "1.0.0", Level: fsm.Level}, Admin: model.User{Name: "admin"}}),
		fsm.New(fsm.OpStageAnnounce, fsm.StageAnnounce{Staging: model.Staging{ID: "u", Archive: archive}}),
		fsm.New(fsm.OpStageCommit, fsm.StageCommit{ID: "u", Upgrade: model.Upgrade{ID: "u", From: "1.0.0", Archive: archive, Phase: model.PhaseStaged}}))
	return r
}

// member runs a Sender until end is called or the test ends.
func (r *records) member(t *testing.T, name string, claimTimeout time.Duration) (p *testMember, end func()) {
	p = &testMember{records: r, change: make(chan struct{}), polled: make(chan struct{})}
	s := New(&node.Node{Self: model.Member{ID: name, Name: name}, Records: r, Cluster: p, Log: slog.New(slog.NewTextHandler(io.Discard, nil))}, NewPoster(), nil)
	s.Patience = claimTimeout
	ctx, cancel := context.WithCancel(t.Context())
	ended := make(chan struct{})
	go func() { defer close(ended); _ = s.Run(ctx) }()
	end = func() { cancel(); <-ended }
	t.Cleanup(end)
	return p, end
}

// sent waits until no message is pending.
func (r *records) sent(t *testing.T) {
	t.Helper()
	r.until(t, func(s model.ReceiverStatus) bool { return s.Waiting == 0 })
}

// until waits until the only receiver's recorded status satisfies the predicate.
func (r *records) until(t *testing.T, is func(model.ReceiverStatus) bool) {
	t.Helper()
	for limit := time.After(5 * time.Minute); ; {
		changed := r.Changed()
		all, err := (&Sender{Node: &node.Node{Records: r}}).Receivers()
		if err != nil {
			t.Fatal(err)
		}
		if is(all[0]) {
			return
		}
		select {
		case <-changed:
		case <-limit:
			t.Fatalf("the status is still %+v", all)
		}
	}
}

func runOf(move ...model.Phase) (all []fsm.Command) {
	all = append(all, fsm.New(fsm.OpUpgradeStart, fsm.UpgradeStart{ID: "u", Options: model.Options{Hold: true}}))
	from := model.PhaseChecking
	for _, to := range move {
		all = append(all, fsm.New(fsm.OpUpgradeMove, fsm.UpgradeMove{ID: "u", From: from, To: to, Final: "its end"}))
		from = to
	}
	return all
}

// While the webhook is down, an upgrade fails and then finishes in its next run. Meanwhile the leader changes
// and the old leader restarts. Each message must arrive once.
func TestSender_DeliversOnceDespiteLeaderChanges(t *testing.T) {
	r, h := newRecords(t), newHook(t)
	h.set(true)
	r.must(t, fsm.New(fsm.OpReceiverPut, fsm.ReceiverPut{Receiver: model.Receiver{Name: "ops", URL: h.URL, Secret: NewSecret()}}))
	one, end := r.member(t, "n1", time.Minute)
	two, _ := r.member(t, "n2", time.Minute)
	one.lead(true)
	r.must(t, runOf(model.PhaseFailed)...)
	h.until(t, func() bool { return h.asked > 1 })
	one.lead(false)
	two.lead(true)
	end()
	r.must(t, runOf(model.PhaseRolling, model.PhaseVerifying, model.PhaseFinished)...)
	before := 0
	h.until(t, func() bool { before = max(before, h.asked); return h.asked > 4 })
	one, _ = r.member(t, "n1", time.Minute)
	two.lead(false)
	one.lead(true)
	h.set(false)

	count := func(kind string) (n int) {
		for id, is := range h.types {
			if is == kind {
				n += h.got[id]
			}
		}
		return n
	}
	h.until(t, func() bool { return len(h.got) == 3 })
	r.sent(t)
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, kind := range []string{model.NoticeFinished, model.NoticeWaiting} {
		if n := count(kind); n != 1 {
			t.Errorf("%s was received %d times", kind, n)
		}
	}
	if n := count(model.NoticeFailed); n != 1 || len(h.got) != 3 {
		t.Errorf("the webhook got %v of %v", h.got, h.types)
	}
}

// The leader sent the message but could not record that, so the next leader resends it with the same id.
func TestSender_ResendsIfDeliveryWasNotRecorded(t *testing.T) {
	r, h := newRecords(t), newHook(t)
	r.must(t, fsm.New(fsm.OpReceiverPut, fsm.ReceiverPut{Receiver: model.Receiver{Name: "ops", URL: h.URL, Secret: NewSecret()}}))
	r.must(t, runOf(model.PhaseFailed)...)
	one, _ := r.member(t, "n1", time.Second)
	h.Config.Handler = http.HandlerFunc(func(w http.ResponseWriter, q *http.Request) {
		one.mu.Lock()
		one.cut = true
		one.mu.Unlock()
		h.ServeHTTP(w, q)
	})
	one.lead(true)
	h.until(t, func() bool { return len(h.got) == 1 })
	two, _ := r.member(t, "n2", time.Second)
	one.lead(false)
	two.lead(true)
	h.until(t, func() bool {
		for _, n := range h.got {
			return n == 2
		}
		return false
	})
	if len(h.got) != 1 {
		t.Errorf("the webhook got %v", h.got)
	}
}

func TestSender_GivesUpOldMessage(t *testing.T) {
	r, h := newRecords(t), newHook(t)
	h.set(true)
	old := fsm.New(fsm.OpNoticePut, fsm.NoticePut{Notice: model.Notice{ID: "old", Type: model.NoticeFailed}})
	old.At = time.Now().Add(-maxAge - time.Minute).Format(time.RFC3339Nano)
	r.must(t, fsm.New(fsm.OpReceiverPut, fsm.ReceiverPut{Receiver: model.Receiver{Name: "ops", URL: h.URL, Secret: NewSecret()}}), old)
	one, _ := r.member(t, "n1", time.Hour)
	one.lead(true)
	r.until(t, func(s model.ReceiverStatus) bool {
		if s.GivenUp == 1 && (s.Waiting != 0 || issueOf(s, time.Now()) == "") {
			t.Errorf("%+v", s)
		}
		return s.GivenUp == 1
	})
}

func TestIssue_UnreachableReceiver(t *testing.T) {
	now := time.Date(2026, 12, 22, 12, 0, 0, 0, time.UTC)
	made := func(ago time.Duration) string { return now.Add(-ago).Format(time.RFC3339Nano) }
	for _, c := range []struct {
		s        model.ReceiverStatus
		wantText string
	}{
		{model.ReceiverStatus{Name: "ops"}, ""},
		{model.ReceiverStatus{Name: "ops", Waiting: 1, Since: made(time.Minute), Error: "refused"}, ""},
		{model.ReceiverStatus{Name: "ops", Waiting: 2, Since: made(time.Hour), Error: "refused"}, "has not received 2 messages"},
		{model.ReceiverStatus{Name: "ops", Error: "given up: refused"}, "did not get the last message"},
	} {
		if got := issueOf(c.s, now); (got == "") != (c.wantText == "") || !strings.Contains(got, c.wantText) {
			t.Errorf("%+v: %q, want %q", c.s, got, c.wantText)
		}
	}
}

// A chat service rejects one message as too long, and accepts the next.
func TestIssue_RejectedMessage(t *testing.T) {
	box := fsm.OutboxRecord{Receivers: []model.Receiver{{Name: "ops"}}}
	for _, id := range []string{"long", "short"} {
		box.Add(model.Notice{ID: id, At: "2026-12-22T00:00:00Z"})
		box.Claim(fsm.SendAttempt{ID: id, To: "ops", Number: 1}, "")
	}
	box.End(fsm.SendAttempt{ID: "long", To: "ops", Number: 1}, "", "it answered 400 Bad Request", false)
	box.End(fsm.SendAttempt{ID: "short", To: "ops", Number: 1}, "2026-12-22T00:00:01Z", "", false)
	s := statusOf(box, box.Receivers[0])
	if s.Waiting != 1 || s.Received == "" || !strings.Contains(issueOf(s, time.Date(2026, 12, 22, 1, 0, 0, 0, time.UTC)), "it answered 400") {
		t.Errorf("%+v", s)
	}
}

// While the old leader is still sending a message, the new leader sends the others and leaves that one alone.
func TestSender_SkipsMessageThatOldLeaderIsSending(t *testing.T) {
	r, h := newRecords(t), newHook(t)
	r.must(t, fsm.New(fsm.OpReceiverPut, fsm.ReceiverPut{Receiver: model.Receiver{Name: "ops", URL: h.URL, Secret: NewSecret()}}))
	one, _ := r.member(t, "n1", time.Hour)
	two, _ := r.member(t, "n2", time.Hour)
	slow, proceed := make(chan struct{}), make(chan struct{})
	h.Config.Handler = http.HandlerFunc(func(w http.ResponseWriter, q *http.Request) {
		if q.Header.Get("Webhook-Id") == "slow" && !two.Leading() {
			close(slow)
			<-proceed
		}
		h.ServeHTTP(w, q)
	})
	put := func(id string) {
		r.must(t, fsm.New(fsm.OpNoticePut, fsm.NoticePut{Notice: model.Notice{ID: id, Type: model.NoticeFailed}}))
	}
	put("slow")
	one.lead(true)
	<-slow
	one.lead(false)
	two.lead(true)
	for _, id := range []string{"a", "b"} {
		put(id)
		r.until(t, func(s model.ReceiverStatus) bool { return s.Waiting == 1 })
		for range 4 { // force passes in which only the slow message is pending
			r.must(t, fsm.New(fsm.OpProbe, fsm.Probe{Member: "n1"}))
			<-two.polled
		}
	}
	close(proceed)
	r.sent(t)
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.got["slow"] != 1 || len(h.got) != 3 {
		t.Errorf("the webhook got %v", h.got)
	}
}
