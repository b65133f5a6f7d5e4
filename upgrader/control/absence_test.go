package control

import (
	"context"
	"errors"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/node"
	"github.com/theseusd/theseus/upgrader/node/nodetest"
	"github.com/theseusd/theseus/upgrader/peer"
	"github.com/theseusd/theseus/upgrader/rollout/sample"
)

// members maps member ids to their health errors; nil is healthy.
type members map[string]error

func (m members) Voters() (ids []string) {
	for _, id := range []string{"1", "2", "3", "4", "5"} {
		if _, is := m[id]; is {
			ids = append(ids, id)
		}
	}
	return ids
}

func (m members) Call(_ context.Context, member, _ string, _, _ any) error { return m[member] }

// voters is the part of a cluster that a StopJudge uses.
type voters interface {
	peer.Caller
	Voters() []string
}

func nodeOf(v voters) *node.Node {
	return &node.Node{Cluster: struct {
		voters
		nodetest.NoCluster
	}{voters: v}}
}

func absencePictureOf(m members) ledger.Picture {
	p := ledger.Picture{Members: map[string]model.Member{"o": {ID: "o", Name: "observer"}}}
	for id := range m {
		p.Members[id] = model.Member{ID: id, Name: "n" + id}
	}
	return p
}

func TestMayStop_Quorum(t *testing.T) {
	down, unready := errors.New("no route to host"), model.Problemf(model.Unavailable, "it starts")
	turn := func(id string) *model.Upgrade { return &model.Upgrade{Turn: &model.Turn{Member: id}} }
	for _, c := range []struct {
		name    string
		cluster members
		up      *model.Upgrade
		stop    string
		left    int
		why     string
	}{
		{"one", members{"1": nil}, nil, "n1", 0, "0 of 1 voters would be left, and a quorum is 1: nothing can be written meanwhile"},
		{"two", members{"1": nil, "2": nil}, nil, "n1", 0, "1 of 2 voters would be left, and a quorum is 2"},
		{"three", members{"1": nil, "2": nil, "3": nil}, nil, "n1", 2, ""},
		{"by id", members{"1": nil, "2": nil, "3": nil}, nil, "2", 2, ""},
		{"one of three is down", members{"1": nil, "2": nil, "3": down}, nil, "n1", 0, "1 of 3 voters would be left, and a quorum is 2: n3 is down: start n3"},
		{"stop the member that is down", members{"1": nil, "2": nil, "3": down}, nil, "n3", 2, ""},
		{"one of three starts", members{"1": nil, "2": nil, "3": unready}, nil, "n1", 0, "n3 is up, but not ready yet: wait until n3 is ready"},
		{"one of five is down", members{"1": nil, "2": nil, "3": nil, "4": nil, "5": down}, nil, "n1", 3, ""},
		{"two of five are down", members{"1": nil, "2": nil, "3": nil, "4": down, "5": down}, nil, "n1", 0, "2 of 5 voters would be left"},
		{"an observer", members{"1": nil, "2": nil}, nil, "observer", 2, ""},
		{"its own turn", members{"1": nil, "2": nil, "3": nil}, turn("1"), "n1", 0, "restarts automatically"},
		{"the turn of another", members{"1": nil, "2": nil, "3": nil}, turn("2"), "n1", 0, "n2 is up, but not ready yet"},
		{"the turn of another of five", members{"1": nil, "2": nil, "3": nil, "4": nil, "5": nil}, turn("2"), "n1", 3, ""},
		{"the turn of an observer", members{"1": nil, "2": nil, "3": nil}, turn("o"), "n1", 2, ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			p := absencePictureOf(c.cluster)
			p.Runs = sample.Runs(c.up)
			got, err := (&StopJudge{Node: nodeOf(c.cluster)}).judge(t.Context(), p, c.stop)
			if c.why != "" {
				if model.KindOf(err) != model.Conflict || !strings.Contains(err.Error(), c.why) {
					t.Errorf("got %+v, %v", got, err)
				}
				return
			}
			if err != nil || got.Left != c.left {
				t.Errorf("got %+v, %v, want %d left", got, err, c.left)
			}
		})
	}
}

func TestMayStop_NotesRunningJob(t *testing.T) {
	cluster := members{"1": nil, "2": nil, "3": nil}
	p := absencePictureOf(cluster)
	p.Release = &model.Upgrade{ID: "u"}
	p.Jobs = sample.Jobs(p.Release, &model.Job{ID: "J7", State: model.JobRunning, Runner: "2"})
	j := &StopJudge{Node: nodeOf(cluster)}
	if _, err := j.judge(t.Context(), p, "n9"); model.KindOf(err) != model.NotFound {
		t.Errorf("got %v", err)
	}
	for name, want := range map[string][]string{"n1": {}, "n2": {"it runs the job J7, which would continue from its last checkpoint on another member"}} {
		got, err := j.judge(t.Context(), p, name)
		if err != nil || !cmp.Equal(want, got.Notes) {
			t.Errorf("%s: got %q, %v", name, got.Notes, err)
		}
	}
}

// The cluster of five voters could spare a second member, but the services on the hosts might not,
// so a second stop is refused.
func TestMayStop_AnotherHostIsOutOfService(t *testing.T) {
	cluster := members{"1": nil, "2": nil, "3": nil, "4": nil, "5": nil}
	maintenance, turn := absencePictureOf(cluster), absencePictureOf(cluster)
	maintenance.Maintenances = []model.Maintenance{{Member: "2", By: "eve", Reason: "a new disk"}}
	turn.Runs = []*model.Upgrade{{Archive: model.Archive{Hosts: &model.HostRun{Patch: true}}, Turn: &model.Turn{Member: "2"}}}
	for _, c := range []struct {
		p         ledger.Picture
		stop, why string
	}{
		{maintenance, "n1", "n2 is in maintenance by eve"},
		{maintenance, "n2", ""},
		{turn, "n1", "n2 has the turn in the patch of the hosts"},
		{turn, "n2", "n2 has the turn in the patch of the hosts"},
	} {
		_, err := (&StopJudge{Node: nodeOf(cluster)}).judge(t.Context(), c.p, c.stop)
		if (err == nil) != (c.why == "") || err != nil && (model.KindOf(err) != model.Conflict || !strings.Contains(err.Error(), c.why)) {
			t.Errorf("stop %s: got %v, want %q", c.stop, err, c.why)
		}
	}
}

func TestMayStop_ObserverWithoutQuorum(t *testing.T) {
	for notes, second := range []error{nil, errors.New("no route to host")} {
		cluster := members{"1": nil, "2": second}
		got, err := (&StopJudge{Node: nodeOf(cluster)}).judge(t.Context(), absencePictureOf(cluster), "observer")
		if err != nil || len(got.Notes) != notes {
			t.Errorf("n2 answers %v: got %q, %v", second, got.Notes, err)
		}
	}
}
