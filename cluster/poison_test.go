package cluster

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
)

// A faulty or compromised member proposes entries that would stop every member permanently.
func TestAdmit_RefusesEntriesThatCannotBeApplied(t *testing.T) {
	t.Parallel()
	h := newCluster(t, 3)
	bad := h.members[1]
	for what, data := range poison() {
		// Retry after an election, which a slow machine may cause, because it commits entries of its own.
		for again := true; again; {
			leader := h.leader()
			term, before := leader.node.raft.Term(), leader.node.raft.CommitIndex()
			err := bad.node.calls.PostOnce(h.ctx(), leader.self.ID, "/propose", "0", data, nil)
			after := leader.node.raft.CommitIndex()
			if again = !leader.node.Leading() || leader.node.raft.Term() != term; again {
				continue
			}
			if model.KindOf(err) != model.Refused || !strings.Contains(err.Error(), "n2") {
				t.Errorf("%s: %v", what, err)
			}
			if after != before {
				t.Errorf("%s: %d entries were committed", what, after-before)
			}
		}
	}
	for _, m := range h.members {
		m.write("through " + m.self.Name)
	}
}

// poison returns entries that no member can apply, keyed by their defect.
func poison() map[string][]byte {
	body := func(op fsm.Op, body string) []byte {
		return fsm.New(op, json.RawMessage(body)).Encode()
	}
	probe := fsm.New(fsm.OpProbe, fsm.Probe{})
	nameless := probe
	nameless.ID = ""
	chunk := func(size int) []byte { return fsm.EncodeChunk(fsm.Chunk{Payload: make([]byte, size)}) }
	return map[string][]byte{
		"empty":                                {},
		"not a command":                        []byte("hello"),
		"unknown command":                      fsm.New("of.tomorrow", nil).Encode(),
		"unknown field":                        slices.Concat([]byte(`{"new":1,`), probe.Encode()[1:]),
		"unknown field in the body":            body(fsm.OpProbe, `{"new":1}`),
		"unknown field in an operator command": body(fsm.OpAct, `{"op":"profile.delete","body":{"name":"x","new":1}}`),
		"command forbidden to operators":       body(fsm.OpAct, `{"op":"turn.claim","body":{}}`),
		"unknown field in a job write":         body(fsm.OpJobWrite, `{"id":"none","op":"profile.delete","body":{"name":"x","new":1}}`),
		"command forbidden to jobs":            body(fsm.OpJobWrite, `{"id":"none","op":"turn.claim","body":{}}`),
		"trailing bytes":                       append(probe.Encode(), "{}"...),
		"no request id":                        nameless.Encode(),
		"unknown conversion":                   body(fsm.OpStoreConvert, `{"name":"new","limit":1}`),
		"a chunk that is too long":             chunk(fsm.ChunkSize + 1),
		"an empty chunk":                       chunk(0),
	}
}

// BenchmarkWrites measures the cost of validating each entry on the leader. It alternates short rounds of
// normal writes and direct appends. The main result is the median of their ratios.
func BenchmarkWrites(b *testing.B) {
	h := newCluster(b, 3)
	h.members[0].write("p")
	for _, clients := range []int{1, 8, 32} {
		b.Run(fmt.Sprintf("clients=%d", clients), func(b *testing.B) {
			leader := h.leader().node
			var with, without, ratios []float64
			for b.Loop() {
				tried := writesPerSecond(b, clients, func(c fsm.Command) error {
					_, err := leader.Propose(b.Context(), c)
					return err
				})
				bare := writesPerSecond(b, clients, func(c fsm.Command) error {
					_, err := leader.raft.Apply(b.Context(), c.Encode())
					return err
				})
				with, without, ratios = append(with, tried), append(without, bare), append(ratios, tried/bare)
			}
			b.ReportMetric(median(with), "tried/s")
			b.ReportMetric(median(without), "untried/s")
			b.ReportMetric(median(ratios), "times")
		})
	}
}

func median(all []float64) float64 {
	slices.Sort(all)
	return all[len(all)/2]
}

// writesPerSecond measures the throughput of concurrent clients for 200 ms.
func writesPerSecond(b *testing.B, clients int, write func(fsm.Command) error) float64 {
	var done atomic.Int64
	var all sync.WaitGroup
	began := time.Now()
	for range clients {
		all.Go(func() {
			for time.Since(began) < 200*time.Millisecond {
				if err := write(fsm.New(fsm.OpParamSet, fsm.ParamSet{Profile: "p", Key: "k", Value: done.Add(1)})); err != nil {
					b.Error(err)
					return
				}
			}
		})
	}
	all.Wait()
	return float64(done.Load()) / time.Since(began).Seconds()
}
