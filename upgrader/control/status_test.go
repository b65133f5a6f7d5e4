package control

import (
	"fmt"
	"strings"
	"testing"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/drive"
	"github.com/theseusd/theseus/upgrader/node"
	"github.com/theseusd/theseus/upgrader/node/nodetest"
	"github.com/theseusd/theseus/upgrader/report"
)

// fakeCluster has a leader, and members that cannot work.
type fakeCluster struct {
	nodetest.NoCluster
	unable map[string]string
}

func (s fakeCluster) Unable() map[string]string { return s.unable }
func (fakeCluster) NoLeader() string            { return "" }

// readerAfter returns a Status of two members, after more commands.
func readerAfter(t *testing.T, more ...fsm.Command) *Status {
	s, err := store.Open(t.TempDir(), store.Options{})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { s.Close() })
	for i, c := range append([]fsm.Command{
		fsm.New(fsm.OpClusterInit, fsm.ClusterInit{Cluster: model.Cluster{ID: "c", Version: "1.0.0", Level: fsm.Level}, Admin: model.User{Name: "admin"}}),
		fsm.New(fsm.OpMemberReport, fsm.MemberReport{Member: model.Member{ID: "1", Name: "n1"}}),
		fsm.New(fsm.OpMemberReport, fsm.MemberReport{Member: model.Member{ID: "2", Name: "n2"}}),
	}, more...) {
		if a := s.Apply([]store.Entry{{Index: uint64(i + 1), Term: 1, Data: c.Encode()}})[0]; a.Err() != nil {
			t.Fatalf("%s: %v", c.Op, a.Err())
		}
	}
	return &Status{Node: &node.Node{Records: s, Cluster: fakeCluster{}}, Comparer: &drive.Comparer{}}
}

func TestIssues_RootNotes(t *testing.T) {
	noted := func(id string) fsm.Command {
		return fsm.New(fsm.OpMemberReport, fsm.MemberReport{Member: model.Member{ID: id, Name: "n" + id, RootNote: "old"}})
	}
	issues, err := readerAfter(t, noted("10"), noted("2")).Issues()
	if err != nil || len(issues) != 1 || issues[0] != "n2, n10: old" {
		t.Errorf("the issues are %q, %v", issues, err)
	}
}

func TestIssues_MemberCannotAppend(t *testing.T) {
	r := readerAfter(t)
	r.Cluster = fakeCluster{unable: map[string]string{"2": "cannot write to its log: no space left on device"}}
	issues, err := r.Issues()
	if err != nil || len(issues) != 1 || !strings.HasPrefix(issues[0], "n2: cannot write to its log") {
		t.Errorf("the issues are %q, %v", issues, err)
	}
}

func TestPastRun_RemovedHostByShortID(t *testing.T) {
	up := model.Upgrade{ID: fsm.New(fsm.OpHostsStart, nil).ID, Phase: model.PhaseStaged,
		Archive: model.Archive{Hosts: &model.HostRun{Patch: true}}, Members: []model.Progress{{ID: "1"}, {ID: "2"}}}
	r := readerAfter(t, fsm.New(fsm.OpHostsStart, fsm.HostsStart{Upgrade: up}),
		fsm.New(fsm.OpUpgradeMove, fsm.UpgradeMove{ID: up.ID, From: model.PhaseChecking, To: model.PhaseFinished}),
		fsm.New(fsm.OpUpgradeComplete, fsm.UpgradeComplete{ID: up.ID, Without: []string{"1", "2"}}),
		fsm.New(fsm.OpMemberRevoke, fsm.MemberRevoke{ID: "2"}), fsm.New(fsm.OpMemberRemove, fsm.MemberRemove{ID: "2"}))
	if runs, err := r.Runs(true); err != nil || fmt.Sprint(runs[0].Hosts) != "[n1 n2]" {
		t.Errorf("the list: %+v, %v", runs, err)
	}
	if p, err := r.ProfileOf(up.ID[:12]); err != nil || !strings.Contains(fmt.Sprint(p.Params["nodes"]), " n2 ") {
		t.Errorf("the status: %+v, %v", p.Params, err)
	}
	var past report.PastUpgrade
	err := r.Records.View(func(v *fsm.View) (err error) {
		past, err = report.HistoryItem(v, up.ID[:12])
		return err
	})
	if err != nil || past.Members[1].Name != "n2" {
		t.Errorf("the history: %+v, %v", past, err)
	}
}

func (fakeCluster) Voters() []string { return nil }
