package api

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"
	"pgregory.net/rapid"

	"github.com/theseusd/theseus/api/access"
	"github.com/theseusd/theseus/cluster/consensus"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store"
	"github.com/theseusd/theseus/store/fsm"
)

func all() []eventFilter { return []eventFilter{{}} }

// log is a cluster's committed log, which each member applies at its own pace.
type log struct{ entries []store.Entry }

func (l *log) add(op fsm.Op, body any) {
	l.entries = append(l.entries, store.Entry{Index: uint64(len(l.entries) + 1), Term: 1, Data: fsm.New(op, body).Encode()})
}

type eventsMember struct {
	*store.Store
	log *log
}

func newEventsMember(t *testing.T, l *log) *eventsMember {
	t.Helper()
	s, err := store.Open(t.TempDir(), store.Options{})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := s.Close(); err != nil {
			t.Error(err)
		}
	})
	return &eventsMember{Store: s, log: l}
}

// catchUp applies pending log entries, up to the given number.
func (m *eventsMember) catchUp(most int) {
	rest := m.log.entries[m.Applied():]
	m.Apply(rest[:min(len(rest), most)])
}

// eventsCluster knows only the commits that its member has applied, until it is asked to catch up.
type eventsCluster struct {
	Cluster
	member *eventsMember
}

func (c eventsCluster) State() consensus.State { return consensus.State{Committed: c.member.Applied()} }

func (c eventsCluster) ReadIndex(context.Context) error {
	c.member.catchUp(len(c.member.log.entries))
	return nil
}

func (m *eventsMember) source() *API {
	profiles := eventKind{List: kindOfProfiles(), Path: "/profiles", Needs: access.Viewer, Object: func(string) (any, error) { return nil, nil }}
	return &API{Deps: Deps{Store: m.Store, Cluster: eventsCluster{member: m}}, eventKinds: []eventKind{profiles}}
}

// follow reads the events after a position, up to the given number.
func (m *eventsMember) follow(at eventPosition, most int) (ids []string, _ eventPosition, err error) {
	f, err := m.source().follow(context.Background(), access.Viewer, &at, all)
	if err != nil {
		return nil, at, err
	}
	f.once = true
	for range most {
		e, err := f.next(context.Background())
		if err != nil || e.Type == "" {
			return ids, f.at, err
		}
		ids = append(ids, e.ID+" "+e.Key)
	}
	return ids, f.at, nil
}

// A client may resume on any member, even one that lags behind.
func TestFollower_ResumesOnAnyMember(t *testing.T) {
	l := &log{}
	members := []*eventsMember{newEventsMember(t, l), newEventsMember(t, l), newEventsMember(t, l)}
	var want, got []string
	var at eventPosition
	made := 0
	rapid.Check(t, func(t *rapid.T) {
		for range rapid.IntRange(0, 4).Draw(t, "writes") {
			var changes []fsm.ParamChange
			for n := range rapid.IntRange(1, 3).Draw(t, "profiles") {
				made++
				name := fmt.Sprintf("p%05d", made)
				l.add(fsm.OpProfileCreate, fsm.ProfileCreate{Profile: model.Profile{Name: name}})
				want = append(want, fmt.Sprint(len(l.entries), " ", name))
				changes = append(changes, fsm.ParamChange{Profile: name, Key: "k", Now: []byte(fmt.Sprint(n))})
			}
			l.add(fsm.OpParamsChange, fsm.ParamsChange{Changes: changes})
			for i, c := range changes {
				id := fmt.Sprint(len(l.entries), ".", i+1)
				if i == len(changes)-1 {
					id = fmt.Sprint(len(l.entries))
				}
				want = append(want, id+" "+c.Profile)
			}
		}
		m := members[rapid.IntRange(0, len(members)-1).Draw(t, "member")]
		m.catchUp(rapid.IntRange(0, 9).Draw(t, "applied"))
		from, err := parsePosition("", at.String())
		if err != nil {
			t.Fatal(err)
		}
		ids, to, err := m.follow(from, rapid.IntRange(0, 5).Draw(t, "events"))
		if err != nil {
			t.Fatal(err)
		}
		got, at = append(got, ids...), to
	})
	for _, m := range members {
		ids, to, err := m.follow(at, len(want))
		if err != nil {
			t.Fatal(err)
		}
		m.catchUp(len(l.entries))
		more, _, err := m.follow(to, len(want))
		if err != nil {
			t.Fatal(err)
		}
		if diff := cmp.Diff(want, append(append(append([]string{}, got...), ids...), more...)); diff != "" {
			t.Fatalf("-want +got:\n%s", diff)
		}
	}
}

func TestFollower_EndsWithStoreOrClient(t *testing.T) {
	l := &log{}
	m := newEventsMember(t, l)
	f, err := m.source().follow(context.Background(), access.Viewer, nil, all)
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(context.Background())
	cancel()
	if _, err := f.next(ctx); !errors.Is(err, context.Canceled) {
		t.Errorf("got %v", err)
	}
	m.Apply([]store.Entry{{Index: 1, Term: 1, Data: []byte(`{"op":"nonsense","id":"x"}`)}})
	if _, err := f.next(context.Background()); !errors.Is(err, m.Fault()) || err == nil {
		t.Errorf("got %v, and the store has %v", err, m.Fault())
	}
}

// Loading the objects of many events may take longer than the heartbeat interval.
func TestFollower_OneShotReadGetsAllEvents(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := &log{}
		m := newEventsMember(t, l)
		for i := range 3 * eventBatch {
			l.add(fsm.OpProfileCreate, fsm.ProfileCreate{Profile: model.Profile{Name: fmt.Sprintf("p%04d", i)}})
		}
		m.catchUp(len(l.entries))
		s := m.source()
		s.eventKinds[0].Object = func(name string) (any, error) {
			<-time.After(eventHeartbeat / eventBatch)
			return model.Profile{Name: name}, nil
		}
		last := fmt.Sprintf("p%04d", 3*eventBatch-1)
		only, err := s.parseFilter("profiles.*.*.Name=" + last)
		if err != nil {
			t.Fatal(err)
		}
		f, err := s.follow(t.Context(), access.Viewer, &eventPosition{}, func() []eventFilter { return []eventFilter{only} })
		if err != nil {
			t.Fatal(err)
		}
		f.once = true
		output, w := "", &eventWriter{follower: f}
		for more := true; more; {
			var piece []byte
			if piece, more, err = w.next(t.Context()); err != nil {
				t.Fatal(err)
			}
			output += string(piece)
		}
		if !strings.Contains(output, `"Key":"`+last) {
			t.Errorf("it ended with\n%s", output)
		}
	})
}

// A stopping member waits for its streams, and a disconnected client must cause no more work.
func TestFollower_CancelWhileFiltering(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := &log{}
		m := newEventsMember(t, l)
		for i := range eventBatch {
			l.add(fsm.OpProfileCreate, fsm.ProfileCreate{Profile: model.Profile{Name: fmt.Sprintf("p%04d", i)}})
		}
		m.catchUp(len(l.entries))
		s := m.source()
		s.eventKinds[0].Object = func(name string) (any, error) {
			<-time.After(time.Second)
			return model.Profile{Name: name}, nil
		}
		none, err := s.parseFilter("profiles.*.*.Name=none")
		if err != nil {
			t.Fatal(err)
		}
		f, err := s.follow(t.Context(), access.Viewer, &eventPosition{}, func() []eventFilter { return []eventFilter{none} })
		if err != nil {
			t.Fatal(err)
		}
		ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
		defer cancel()
		began := time.Now()
		if _, err := f.next(ctx); !errors.Is(err, context.DeadlineExceeded) || time.Since(began) > 6*time.Second {
			t.Errorf("after %s: %v", time.Since(began), err)
		}
	})
}
