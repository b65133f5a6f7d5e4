package self

import (
	"context"
	"encoding/json"
	"errors"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/jobs"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/node"
	"github.com/theseusd/theseus/upgrader/node/nodetest"
	"github.com/theseusd/theseus/upgrader/peer"
)

// world is a cluster with shared records. A member takes its turn within the leader's call.
type world struct {
	picture   ledger.Picture
	job       model.Job
	leader    string
	voters    []string
	nodes     map[string]*restartNode
	restarted []string
	calls     sync.Mutex
}

type restartNode struct {
	nodetest.NoCluster
	nodetest.NoRecords
	*world
	id       string
	r        *Restarter
	handlers map[string]func(context.Context, json.RawMessage) (any, error)

	problems     []string
	hook         func() error
	down, dies   bool // dies: it does not start again
	drained      bool
	caughtUpAt   time.Time
	delay        time.Duration // of each answer
	notSpareable error
}

func newWorld() *world {
	w := &world{leader: "a", voters: []string{"a", "b", "c"}, nodes: map[string]*restartNode{}, job: model.Job{ID: "j", Action: RestartAction, State: model.JobRunning},
		picture: ledger.Picture{Cluster: model.Cluster{Level: fsm.Level}, Members: map[string]model.Member{}}}
	for _, id := range []string{"a", "b", "c", "d"} {
		w.picture.Members[id] = model.Member{ID: id, Name: id, Observer: id == "d"}
		w.nodes[id] = &restartNode{world: w, id: id, handlers: map[string]func(context.Context, json.RawMessage) (any, error){}, hook: func() error { return nil }}
		w.nodes[id].boot("1")
	}
	return w
}

func (n *restartNode) boot(boot string) {
	n.r = NewRestarter(&node.Node{Self: model.Member{ID: n.id, Name: n.id, Boot: boot}, Records: n, Cluster: n,
		Loop: nodetest.NoLoop{}, Log: slog.New(slog.DiscardHandler)}, n)
}

// run runs the job as jobs.Runner would.
func (w *world) run(ctx context.Context) error {
	for {
		if err := w.nodes[w.leader].r.Run(ctx, w); !errors.Is(err, jobs.ErrAgain) {
			return err
		}
	}
}

func (w *world) Job() model.Job                  { return w.job }
func (w *world) Log(string, ...any)              {}
func (w *world) KeptPicture() ledger.Picture     { return w.picture }
func (w *world) Jobs() ([]model.Job, error)      { return []model.Job{w.job}, nil }
func (w *world) Applied() uint64                 { return 7 }
func (w *world) Voters() []string                { return w.voters }
func (w *world) ReadIndex(context.Context) error { return nil }

func (w *world) HandOver(context.Context, string) error {
	w.leader = "b"
	return nil
}

func (w *world) Save(_ context.Context, _, _ int64, checkpoint string) error {
	if w.job.State != model.JobRunning {
		return jobs.ErrStale
	}
	w.job.Checkpoint = checkpoint
	return nil
}

func (w *world) Call(ctx context.Context, member, path string, in, out any) error {
	if delay := w.nodes[member].delay; delay > 0 {
		select {
		case <-time.After(delay):
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	w.calls.Lock()
	defer w.calls.Unlock()
	n := w.nodes[member]
	if n.down {
		return errors.New("connection refused")
	}
	if path == peer.PathHealth {
		*out.(*peer.Health) = peer.Health{Boot: n.r.Self.Boot, Applied: map[bool]uint64{false: 7}[time.Now().Before(n.caughtUpAt)]}
		return nil
	}
	question, _ := json.Marshal(in)
	answer, err := n.handlers[path](ctx, question)
	raw, _ := json.Marshal(answer)
	_, turnErr := n.r.TakeTurn(context.WithoutCancel(ctx), w.picture)
	return errors.Join(err, turnErr, json.Unmarshal(raw, out))
}

func (n *restartNode) Handle(path string, h func(context.Context, json.RawMessage) (any, error)) {
	n.handlers[path] = h
}
func (n *restartNode) Check() []string                                 { return n.problems }
func (n *restartNode) RunDrainHook(context.Context, string, int) error { return n.hook() }
func (n *restartNode) Spared(context.Context) error                    { return n.notSpareable }
func (n *restartNode) Drain(context.Context)                           { n.drained = true }
func (n *restartNode) Undrain()                                        { n.drained = false }

func (n *restartNode) Reexec(context.Context) error {
	entry := n.id
	for _, other := range n.nodes {
		if time.Now().Before(other.caughtUpAt) {
			entry += " before " + other.id + " caught up"
		}
	}
	if !n.drained || n.leader == n.id {
		entry += " as the leader or without a drain"
	}
	n.restarted, n.down, n.caughtUpAt = append(n.restarted, entry), n.dies, time.Now().Add(time.Minute)
	n.boot("2")
	return nil
}

func TestRun_RestartOrderAndRefusals(t *testing.T) {
	upgrade := &model.Upgrade{Phase: model.PhaseRolling}
	during := func(n *restartNode, change func()) { n.hook = func() error { change(); return nil } }
	for name, c := range map[string]struct {
		arrange         func(w *world, b *restartNode)
		restarted, want string
	}{
		"observers first, leader last": {func(*world, *restartNode) {}, "d b c a", ""},
		"typo":                         {func(_ *world, b *restartNode) { b.problems = []string{"typo"} }, "", "b: typo"},
		"member down":                  {func(_ *world, b *restartNode) { b.down = true }, "", "b: does not answer"},
		"upgrade runs":                 {func(w *world, _ *restartNode) { w.picture.Runs = []*model.Upgrade{upgrade} }, "", "in progress"},
		"two voters":                   {func(w *world, _ *restartNode) { w.voters = w.voters[:2] }, "", "--ignore quorum"},
		"two voters, accepted":         {func(w *world, _ *restartNode) { w.voters, w.job.IgnoreQuorum = w.voters[:2], true }, "d b c a", ""},
		"a reason accepts nothing": {func(w *world, _ *restartNode) {
			w.voters, w.job.Reason = w.voters[:2], "ignoring the quorum, "
		}, "", "--ignore quorum"},
		"does not start":               {func(_ *world, b *restartNode) { b.dies = true }, "d b", "b is not back after 5m"},
		"hook fails":                   {func(_ *world, b *restartNode) { b.hook = func() error { return errors.New("hook") } }, "d", "keeps serving: hook"},
		"other member dies":            {func(w *world, b *restartNode) { during(w.nodes["d"], func() { w.nodes["c"].down = true }) }, "d", "c: does not answer"},
		"typo during the drain":        {func(_ *world, b *restartNode) { during(b, func() { b.problems = []string{"typo"} }) }, "d", "keeps serving: typo"},
		"quorum lost during the drain": {func(_ *world, b *restartNode) { during(b, func() { b.notSpareable = errors.New("no quorum") }) }, "d", "no quorum"},
		"upgrade during the drain":     {func(w *world, b *restartNode) { during(b, func() { w.picture.Runs = []*model.Upgrade{upgrade} }) }, "d", "in progress"},
		"canceled during the drain":    {func(w *world, b *restartNode) { during(b, func() { w.job.State = model.JobCanceled }) }, "d", "withdrawn"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := newWorld()
				c.arrange(w, w.nodes["b"])
				err := w.run(t.Context())
				if (err == nil) != (c.want == "") || err != nil && (!strings.Contains(err.Error(), c.want) || !errors.As(err, new(stop))) {
					t.Errorf("got %v, want a final error with %q", err, c.want)
				}
				if !slices.Equal(w.restarted, strings.Fields(c.restarted)) {
					t.Errorf("restarted %q, want %q", w.restarted, c.restarted)
				}
				if w.nodes["b"].drained {
					t.Error("b is still drained")
				}
			})
		})
	}
}

// A new leader finds that the member with the turn has restarted, and does not restart it again.
func TestRun_ContinuesFromCheckpoint(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld()
		w.leader, w.job.Checkpoint = "c", checkpoint{"a", "b", "1"}.String()
		w.nodes["b"].boot("2")
		if err := w.run(t.Context()); err != nil || !slices.Equal(w.restarted, []string{"c", "a"}) {
			t.Errorf("restarted %q, %v", w.restarted, err)
		}
	})
}

func TestCheck_SlowMember(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld()
		for delay, passes := range map[time.Duration]bool{15 * time.Second: true, time.Hour: false} {
			w.nodes["c"].delay = delay
			if err := w.nodes["a"].r.check(t.Context(), false); (err == nil) != passes {
				t.Errorf("with an answer after %s: %v", delay, err)
			}
		}
	})
}
