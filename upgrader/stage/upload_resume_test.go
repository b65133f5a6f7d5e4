package stage

import (
	"strings"
	"testing"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/ledger"
)

// An upload with a digest but no size is found to exceed the limit only after its bytes have arrived. None of
// those bytes may be kept.
func TestStage_OverLimitLeavesNothing(t *testing.T) {
	s, err := store.Open(t.TempDir(), store.Options{})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { s.Close() })
	l := &singleNode{store: s}
	if a, err := l.Propose(t.Context(), fsm.New(fsm.OpClusterInit, fsm.ClusterInit{Cluster: model.Cluster{ID: "c", Version: "1.0.0", Level: fsm.Level}, Admin: model.User{Name: "admin"}})); err != nil || a.Err() != nil {
		t.Fatal(err, a.Err())
	}
	r := receiverOf(s, l)
	r.Limits.Size = 4
	_, _, err = r.Stage(t.Context(), Request{Body: strings.NewReader("too much"), By: "ann", Digest: strings.Repeat("ab", 32)})
	if left, _ := s.Uploads().Partials(); model.KindOf(err) != model.TooLarge || len(left) > 0 {
		t.Errorf("error = %v, partials = %+v", err, left)
	}
}

// The package of a stopped upgrade is about to be deleted, so a client that stages it again must send all of it.
func TestArchivesOf_StoppedUpgrade(t *testing.T) {
	for stop, want := range map[bool]int{false: 1, true: 0} {
		up := &model.Upgrade{Phase: model.PhaseRolling, Archive: model.Archive{Digest: "d"}, Stop: stop}
		if got := archivesOf(ledger.Picture{Runs: []*model.Upgrade{up}}); len(got) != want {
			t.Errorf("stop %t: the cluster claims to have %d packages, want %d", stop, len(got), want)
		}
	}
}
