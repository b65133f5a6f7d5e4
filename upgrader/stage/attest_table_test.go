package stage

import (
	"testing"
	"time"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/node"
	"github.com/theseusd/theseus/upgrader/node/nodetest"
	"github.com/theseusd/theseus/upgrader/rollout"
)

func TestTable_Decisions(t *testing.T) {
	good, refusal := model.Vote{Incarnation: "1"}, model.Vote{Incarnation: "1", Reasons: []string{"it is full"}}
	both := map[string]model.Vote{"n1": good, "n2": good}
	members := map[string]model.Member{"n1": {ID: "n1", Incarnation: "1"}, "n2": {ID: "n2", Incarnation: "1"}}
	for name, c := range map[string]struct {
		staging model.Staging
		leading bool
		silent  time.Duration
		want    action
	}{
		"announced":                              {want: reportRoom},
		"announced, by a leader":                 {leading: true, silent: Lease, want: reportRoom},
		"not all of the archive is here":         {staging: model.Staging{Answers: both}, want: ""},
		"package complete":                       {staging: model.Staging{Answers: both, Sealed: true}, want: attestCopy},
		"package complete, on the leader":        {staging: model.Staging{Answers: both, Sealed: true}, leading: true, silent: Lease, want: attestCopy},
		"one member has not attested":            {staging: model.Staging{Answers: both, Sealed: true, Attests: map[string]model.Vote{"n1": good}}, leading: true, want: ""},
		"the missing member is excluded":         {staging: model.Staging{Answers: both, Sealed: true, Attests: map[string]model.Vote{"n1": good}, Exclude: []string{"n2"}}, leading: true, want: makeStaged},
		"one member refused":                     {staging: model.Staging{Answers: both, Sealed: true, Attests: map[string]model.Vote{"n1": good, "n2": refusal}}, leading: true, want: ""},
		"a member lost its data directory since": {staging: model.Staging{Answers: both, Sealed: true, Attests: map[string]model.Vote{"n1": good, "n2": {}}}, leading: true, want: ""},
		"all attested":                           {staging: model.Staging{Answers: both, Sealed: true, Attests: both}, leading: true, want: makeStaged},
		"all attested, another member leads":     {staging: model.Staging{Answers: both, Sealed: true, Attests: both}, want: ""},
		"all attested, the receiver is gone":     {staging: model.Staging{Answers: both, Sealed: true, Attests: both}, leading: true, silent: Lease, want: makeStaged},
		"the receiver is gone":                   {staging: model.Staging{Answers: both}, leading: true, silent: Lease, want: drop},
		"the lease has not expired":              {staging: model.Staging{Answers: both}, leading: true, silent: Lease - 1, want: ""},
		"all members excluded":                   {staging: model.Staging{Exclude: []string{"n1", "n2"}}, leading: true, want: ""},
	} {
		s := situation{Staging: &c.staging, self: "n1", leading: c.leading, members: members, silent: c.silent}
		if got := rollout.Decide(rows(), s); got != c.want {
			t.Errorf("%s: %q, want %q", name, got, c.want)
		}
	}
}

// A leader sees no lease renewals while it verifies its own copy, so that time must not count
// against the lease.
func TestLease_PausedWhileAttesting(t *testing.T) {
	a := &Attester{Node: &node.Node{Self: model.Member{ID: "n1"}, Cluster: leads{}}}
	s := model.Staging{ID: "s", Sealed: true}
	for _, c := range []struct {
		answers, attests map[string]model.Vote
		counts           bool
	}{
		{nil, nil, false},
		{map[string]model.Vote{"n1": {}}, nil, false},
		{map[string]model.Vote{"n1": {}}, map[string]model.Vote{"n1": {}}, true},
	} {
		s.Answers, s.Attests = c.answers, c.attests
		a.look(ledger.Picture{Staging: &s})
		if counts := a.lease.Key != ""; counts != c.counts {
			t.Errorf("answers %v, attestations %v: lease clock runs: %t", c.answers, c.attests, counts)
		}
	}
}

type leads struct{ nodetest.NoCluster }

func (leads) Leading() bool { return true }
