package status

import (
	"strings"
	"testing"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/compare"
	"github.com/theseusd/theseus/upgrader/ledger"
)

// fakeCluster has a leader, and members that cannot work.
type fakeCluster struct{ unable map[string]string }

func (s fakeCluster) Unable() map[string]string { return s.unable }
func (fakeCluster) NoLeader() string            { return "" }

func TestIssues_MemberCannotAppend(t *testing.T) {
	s, err := store.Open(t.TempDir(), store.Options{})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { s.Close() })
	for i, c := range []fsm.Command{
		fsm.New(fsm.OpClusterInit, fsm.ClusterInit{Cluster: model.Cluster{ID: "c", Version: "1.0.0", Level: fsm.Level}, Admin: model.User{Name: "admin"}}),
		fsm.New(fsm.OpMemberReport, fsm.MemberReport{Member: model.Member{ID: "1", Name: "n1"}}),
		fsm.New(fsm.OpMemberReport, fsm.MemberReport{Member: model.Member{ID: "2", Name: "n2"}}),
	} {
		if a := s.Apply([]store.Entry{{Index: uint64(i + 1), Term: 1, Data: c.Encode()}})[0]; a.Err() != nil {
			t.Fatalf("%s: %v", c.Op, a.Err())
		}
	}
	r := New(Config{Notifications: func(ledger.Records) ([]string, error) { return nil, nil }, Records: s, Comparer: &compare.Comparer{},
		Cluster: fakeCluster{unable: map[string]string{"2": "cannot write to its log: no space left on device"}}})
	issues, err := r.Issues()
	if err != nil || len(issues) != 1 || !strings.HasPrefix(issues[0], "n2: cannot write to its log") {
		t.Errorf("the issues are %q, %v", issues, err)
	}
}
