package stage

import (
	"context"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/node"
	"github.com/theseusd/theseus/upgrader/peer"
)

func TestWindow_AdaptsToLinkSpeed(t *testing.T) {
	for perChunk, want := range map[time.Duration]time.Duration{time.Millisecond: chunksInFlight, 5 * time.Second: 1} {
		synctest.Test(t, func(t *testing.T) {
			var sending sync.WaitGroup
			link, w := make(chan struct{}, 1), newWindow()
			took := make([]time.Duration, 40)
			for i := range took {
				free, began := w.take(), time.Now()
				sending.Go(func() {
					defer free()
					link <- struct{}{}
					time.Sleep(perChunk)
					took[i] = time.Since(began)
					<-link
				})
			}
			sending.Wait()
			if got := took[len(took)-1]; got != want*perChunk {
				t.Errorf("at %s for each chunk the last one took %s, want %d in flight", perChunk, got, want)
			}
		})
	}
}

// behind simulates peers whose applied index is a function of time.
type behind struct {
	node.Cluster
	applied func() uint64
}

func (b behind) Call(_ context.Context, _, _ string, _, out any) error {
	out.(*peer.Health).Applied = b.applied()
	return nil
}

func TestAwaitAttests_SlowMember(t *testing.T) {
	const sealed = 20
	for name, c := range map[string]struct {
		upTo  uint64 // the member applies one entry a minute, up to this one
		after time.Duration
	}{
		"it stalls":                     {3, 3*time.Minute + AttestLimit},
		"it catches up but never votes": {1000, sealed*time.Minute + AttestLimit},
	} {
		synctest.Test(t, func(t *testing.T) {
			s, err := store.Open(t.TempDir(), store.Options{})
			if err != nil {
				t.Fatal(err)
			}
			defer s.Close()
			l := &singleNode{store: s}
			for _, c := range []fsm.Command{
				fsm.New(fsm.OpClusterInit, fsm.ClusterInit{Cluster: model.Cluster{ID: "c", Version: "1.0.0"}, Admin: model.User{Name: "admin"}}),
				fsm.New(fsm.OpMemberReport, fsm.MemberReport{Member: model.Member{ID: "1", Name: "n1"}}),
				fsm.New(fsm.OpStageAnnounce, fsm.StageAnnounce{Staging: model.Staging{ID: "s", Archive: model.Archive{Digest: "ab"}}}),
			} {
				if a, err := l.Propose(t.Context(), c); err != nil || a.Err() != nil {
					t.Fatalf("%s: %v, %v", c.Op, err, a.Err())
				}
			}
			d, began := receiverOf(s, l), time.Now()
			d.Cluster = behind{Cluster: d.Cluster, applied: func() uint64 { return min(c.upTo, uint64(time.Since(began)/time.Minute)) }}
			err = d.awaitAttests(t.Context(), "s", sealed)
			if err == nil || !strings.Contains(err.Error(), "n1: did not verify") || time.Since(began) != c.after {
				t.Errorf("%s: got %v after %s, want %s", name, err, time.Since(began), c.after)
			}
		})
	}
}

// The members of a large cluster may together take longer than the limit.
func TestAwaitVotes_LimitFollowsProgress(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, err := store.Open(t.TempDir(), store.Options{})
		if err != nil {
			t.Fatal(err)
		}
		defer s.Close()
		l := &singleNode{store: s}
		propose := func(op fsm.Op, body any) {
			if a, err := l.Propose(t.Context(), fsm.New(op, body)); err != nil || a.Err() != nil {
				t.Errorf("%s: %v, %v", op, err, a.Err())
			}
		}
		propose(fsm.OpClusterInit, fsm.ClusterInit{Cluster: model.Cluster{ID: "c", Version: "1.0.0"}, Admin: model.User{Name: "admin"}})
		for _, id := range []string{"1", "2", "3", "4"} {
			propose(fsm.OpMemberReport, fsm.MemberReport{Member: model.Member{ID: id, Name: "n" + id}})
		}
		propose(fsm.OpStageAnnounce, fsm.StageAnnounce{Staging: model.Staging{ID: "s", Archive: model.Archive{Digest: "ab"}}})
		go func() {
			for _, id := range []string{"1", "2", "3"} {
				time.Sleep(9 * time.Second)
				propose(fsm.OpStageAnswer, fsm.StageVote{ID: "s", Member: id})
			}
		}()
		began := time.Now()
		err = receiverOf(s, l).awaitVotes(t.Context(), "s", 10*time.Second, "vote", func(s *model.Staging) map[string]model.Vote { return s.Answers })
		if err == nil || !strings.HasPrefix(err.Error(), "n4: did not vote within 10s") || time.Since(began) != 37*time.Second {
			t.Errorf("got %v after %s", err, time.Since(began))
		}
	})
}
