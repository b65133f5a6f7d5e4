package cluster

import (
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/theseusd/theseus/cluster/pki"
	"github.com/theseusd/theseus/internal/trace"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
)

// spanLog collects the spans of one member.
type spanLog struct {
	mu    sync.Mutex
	spans []trace.Span
}

func (l *spanLog) recorder() *trace.Recorder {
	return &trace.Recorder{Ratio: 1, Take: func(s trace.Span) {
		l.mu.Lock()
		defer l.mu.Unlock()
		l.spans = append(l.spans, s)
	}}
}

func (l *spanLog) all() []trace.Span {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.Clone(l.spans)
}

func TestTrace_WriteThroughFollower(t *testing.T) {
	t.Parallel()
	logs := map[string]*spanLog{"n1": {}, "n2": {}}
	h := newCluster(t, 1)
	leader, follower := h.members[0], h.add("n2")
	leader.stop()
	leader.start(Config{Traces: logs["n1"].recorder()})
	h.leader()
	token, _, err := leader.node.NewJoinToken(h.ctx(), time.Hour, 0)
	must(t, err)
	follows := logs["n2"].recorder()
	follower.open(Config{Traces: follows, Join: &pki.Invitation{URL: leader.api.URL, Token: token}})

	at := follows.Begin("")
	_, err = follower.node.Propose(trace.With(h.ctx(), at), fsm.New(fsm.OpProfileCreate, fsm.ProfileCreate{Profile: model.Profile{Name: "traced"}}))
	must(t, err)

	parent := at.Span()
	for _, want := range []struct{ member, name string }{{"n2", "commit profile.create"}, {"n2", "/propose"}, {"n1", "/propose"}, {"n1", "replicate"}} {
		all := logs[want.member].all()
		i := slices.IndexFunc(all, func(s trace.Span) bool {
			return s.Trace() == at.Trace() && s.Parent() == parent && s.Name == want.name
		})
		if i < 0 {
			t.Fatalf("no span %v with parent %s in trace %s: %v", want, parent, at.Trace(), all)
		}
		parent = all[i].Span()
	}
	if all := append(logs["n1"].all(), logs["n2"].all()...); len(all) != 4 {
		t.Errorf("got %d spans: %v", len(all), all)
	}
}
