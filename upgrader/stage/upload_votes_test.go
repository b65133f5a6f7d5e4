package stage

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/node"
	"github.com/theseusd/theseus/upgrader/node/nodetest"
)

// singleNode is a one-member cluster that applies proposals directly to its store.
type singleNode struct {
	nodetest.NoCluster
	store  *store.Store
	index  uint64
	unable map[string]string // the result of Unable
}

func (l *singleNode) Propose(_ context.Context, c fsm.Command) (fsm.Answer, error) {
	l.index++
	return l.store.Apply([]store.Entry{{Index: l.index, Term: 1, Data: c.Encode()}})[0], l.store.Fault()
}

func (l *singleNode) Unable() map[string]string { return l.unable }

func receiverOf(s *store.Store, c node.Cluster) *Receiver {
	return NewReceiver(&Admission{Node: &node.Node{Records: s, Store: s, Cluster: c}}, nil)
}

// A member that cannot append is named in the error, and not waited for.
func TestAwaitVotes_NamesMemberThatCannotAppend(t *testing.T) {
	s, err := store.Open(t.TempDir(), store.Options{})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { s.Close() })
	l := &singleNode{store: s}
	for _, c := range []fsm.Command{
		fsm.New(fsm.OpClusterInit, fsm.ClusterInit{Cluster: model.Cluster{ID: "c", Version: "1.0.0", Level: fsm.Level}, Admin: model.User{Name: "admin"}}),
		fsm.New(fsm.OpMemberReport, fsm.MemberReport{Member: model.Member{ID: "1", Name: "n1"}}),
		fsm.New(fsm.OpMemberReport, fsm.MemberReport{Member: model.Member{ID: "2", Name: "n2"}}),
		fsm.New(fsm.OpStageAnnounce, fsm.StageAnnounce{Staging: model.Staging{ID: "s", Archive: model.Archive{Digest: "ab"}}}),
		fsm.New(fsm.OpStageAnswer, fsm.StageVote{ID: "s", Member: "1"}),
	} {
		if a, err := l.Propose(t.Context(), c); err != nil || a.Err() != nil {
			t.Fatalf("%s: %v, %v", c.Op, err, a.Err())
		}
	}
	l.unable = map[string]string{"2": "cannot write to its log: no space left on device"}
	d := receiverOf(s, l)

	began := time.Now()
	err = d.awaitVotes(t.Context(), "s", time.Hour, "make room", func(s *model.Staging) map[string]model.Vote { return s.Answers })

	if model.KindOf(err) != model.Refused || !strings.Contains(err.Error(), "n2: cannot write to its log: no space left on device") {
		t.Errorf("got %v", err)
	}
	if waited := time.Since(began); waited > time.Minute {
		t.Errorf("awaitVotes took %s", waited)
	}
}

// voting is a cluster that casts a vote during the call of Unable, that is, after the records were read.
type voting struct {
	*singleNode
	vote func()
}

func (v *voting) Unable() map[string]string {
	if v.vote != nil {
		v.vote()
		v.vote = nil
	}
	return v.singleNode.Unable()
}

func TestAwaitVotes_ListsAllRefusals(t *testing.T) {
	s, err := store.Open(t.TempDir(), store.Options{})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { s.Close() })
	l := &singleNode{store: s, unable: map[string]string{"2": "cannot write to its log"}}
	done := func(op fsm.Op, body any) {
		t.Helper()
		if a, err := l.Propose(t.Context(), fsm.New(op, body)); err != nil || a.Err() != nil {
			t.Fatalf("%s: %v, %v", op, err, a.Err())
		}
	}
	refuse := func(id string) {
		done(fsm.OpStageAnswer, fsm.StageVote{ID: "s", Member: id, Vote: model.Vote{Reasons: []string{"no room"}}})
	}
	done(fsm.OpClusterInit, fsm.ClusterInit{Cluster: model.Cluster{ID: "c", Version: "1.0.0", Level: fsm.Level}, Admin: model.User{Name: "admin"}})
	for _, id := range []string{"1", "2", "3"} {
		done(fsm.OpMemberReport, fsm.MemberReport{Member: model.Member{ID: id, Name: "n" + id}})
	}
	done(fsm.OpStageAnnounce, fsm.StageAnnounce{Staging: model.Staging{ID: "s", Archive: model.Archive{Digest: "ab"}}})
	refuse("1")
	d := receiverOf(s, &voting{singleNode: l, vote: func() { refuse("3") }})

	err = d.awaitVotes(t.Context(), "s", time.Hour, "make room", func(s *model.Staging) map[string]model.Vote { return s.Answers })
	for _, want := range []string{"n1: no room", "n2: cannot write to its log", "n3: no room"} {
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%v: without %q", err, want)
		}
	}
}

// If a running upgrade is unstaged and its package staged again at once, the response must not be "already
// staged": the package is about to be deleted.
func TestStageAgain_PackageBeingDeletedIsNotAlreadyStaged(t *testing.T) {
	s, err := store.Open(t.TempDir(), store.Options{})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { s.Close() })
	l, archive := &singleNode{store: s}, model.Archive{Digest: "ab", Version: "1.1.0"}
	for _, c := range []fsm.Command{
		fsm.New(fsm.OpClusterInit, fsm.ClusterInit{Cluster: model.Cluster{ID: "c", Version: "1.0.0", Level: fsm.Level}, Admin: model.User{Name: "admin"}}),
		fsm.New(fsm.OpMemberReport, fsm.MemberReport{Member: model.Member{ID: "1", Name: "n1"}}),
		fsm.New(fsm.OpStageAnnounce, fsm.StageAnnounce{Staging: model.Staging{ID: "u", Archive: archive}}),
		fsm.New(fsm.OpStageCommit, fsm.StageCommit{ID: "u", Upgrade: model.Upgrade{ID: "u", Archive: archive, From: "1.0.0", Phase: model.PhaseStaged}}),
		fsm.New(fsm.OpUpgradeStart, fsm.UpgradeStart{ID: "u", Members: []model.Progress{{ID: "1", Step: model.StepWaiting}}}),
		fsm.New(fsm.OpUpgradeStop, fsm.UpgradeRef{ID: "u"}),
	} {
		if a, err := l.Propose(t.Context(), c); err != nil || a.Err() != nil {
			t.Fatalf("%s: %v, %v", c.Op, err, a.Err())
		}
	}
	r := receiverOf(s, l)
	canceled, cancel := context.WithCancel(t.Context())
	cancel()
	if there, err := r.lookForPlace(canceled, "ab"); there || model.KindOf(err) != model.Conflict || !strings.Contains(err.Error(), "being deleted") {
		t.Errorf("lookForPlace = %t, %v", there, err)
	}
}
