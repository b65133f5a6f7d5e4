package consensus

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"
)

func TestFeed_PaceGrowsWithObservers(t *testing.T) {
	for observers, want := range map[int]time.Duration{0: 0, unpacedObservers: 0, 97: 890 * time.Millisecond, 5000: longestPace} {
		if got := paceFor(observers); got != want {
			t.Errorf("%d observers: got %s, want %s", observers, got, want)
		}
	}
}

func TestFeed_HurryEndsPause(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFeed(nil)
		expect := func(when string, want time.Duration) {
			t.Helper()
			began := time.Now()
			if f.pause("o", time.Second, nil); time.Since(began) < want/2 || time.Since(began) > want {
				t.Errorf("%s: paused for %s, want half of %s to all of it", when, time.Since(began), want)
			}
		}
		f.hurry("other", 7)
		expect("nobody waits", time.Second)
		time.AfterFunc(time.Millisecond, func() { f.hurry("o", 7) })
		expect("somebody begins to wait", time.Millisecond)
		f.accepted("o", 6)
		expect("it still lacks the entry", 0)
		f.hurry("o", 7) // leaves a signal behind
		f.accepted("o", 7)
		expect("it has the entry", time.Second)
		r := &Raft{feed: f}
		time.AfterFunc(time.Millisecond, func() { r.Favor([]string{"o"}) })
		expect("it gets a turn", time.Millisecond)
		expect("it keeps the turn", 0)
		r.Favor([]string{"other"})
		expect("it may not know that its turn is over", 0)
		f.accepted("o", 8)
		expect("its turn is over", time.Second)
		f.queue = []*claim{{}}
		expect("others queue for a package", longestPace)
	})
}

func TestFeed_BoundsBulkAppends(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f, began, keptAlive := newFeed(nil), time.Now(), 0
		take := func() (free func()) {
			free, err := f.takeSlot("o", 0, nil, func() error { keptAlive++; return nil })
			if err != nil {
				t.Fatal(err)
			}
			return free
		}
		first := take()
		for range bulkSlots - 1 {
			take()
		}
		time.AfterFunc(time.Second, first)
		if take(); time.Since(began) != time.Second {
			t.Errorf("got a freed slot after %s", time.Since(began))
		}
		if take(); time.Since(began) != rpcTimeout {
			t.Errorf("got the slot of a slow append after %s", time.Since(began))
		}
		first() // must not free a second slot
		if synctest.Wait(); f.taken != 2 || keptAlive != 0 {
			t.Errorf("%d slots are taken, and %d appends were sent meanwhile", f.taken, keptAlive)
		}
	})
}

func TestFeed_WaitEndsWithKeepAlive(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f, began, deposed := newFeed(nil), time.Now(), errors.New("deposed")
		f.taken = bulkSlots
		if _, err := f.takeSlot("o", 0, nil, func() error { return deposed }); err != deposed || time.Since(began) != quietLimit {
			t.Errorf("got %v after %s", err, time.Since(began))
		}
		if f.taken != bulkSlots || len(f.queue) > 0 {
			t.Errorf("%d slots are taken, and %d appends wait", f.taken, len(f.queue))
		}
	})
}

func TestFeed_OrderOfSlots(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f, served := newFeed(nil), make(chan raft.ServerID, 3)
		f.taken = bulkSlots - 1
		last, err := f.takeSlot("holder", 0, nil, nil)
		check(t, err)
		for after, id := range []raft.ServerID{"awaited", "behind", "ahead"} {
			go func() {
				free, _ := f.takeSlot(id, uint64(after), nil, nil)
				served <- id
				free()
			}()
			synctest.Wait()
		}
		f.hurry("awaited", 9)
		last()
		if got := [3]raft.ServerID{<-served, <-served, <-served}; got != [3]raft.ServerID{"awaited", "ahead", "behind"} {
			t.Errorf("got %v", got)
		}
	})
}
