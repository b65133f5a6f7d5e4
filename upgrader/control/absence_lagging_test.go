package control

import (
	"context"
	"errors"
	"strings"
	"testing"

	"github.com/theseusd/theseus/model"
)

// replicating is a cluster whose members all report good health, although the leader may see some lag.
type replicating struct {
	members
	lagging []string
	errs    map[string]error // each member's error for a replication request
}

func (r replicating) Call(_ context.Context, member, path string, _, out any) error {
	if path != model.ReplicationPath {
		return nil
	}
	out.(*model.ReplicationAnswer).Lagging = r.lagging
	return r.errs[member]
}

func TestMayStop_LaggingVoterNotCounted(t *testing.T) {
	three := members{"1": nil, "2": nil, "3": nil}
	for name, c := range map[string]struct {
		cluster replicating
		why     string
	}{
		"all append":        {replicating{three, nil, nil}, ""},
		"one of three lags": {replicating{three, []string{"3"}, nil}, "1 of 3 voters would be left, and a quorum is 2: n3 is up, but not ready yet"},
		"one of five lags":  {replicating{members{"1": nil, "2": nil, "3": nil, "4": nil, "5": nil}, []string{"3"}, nil}, ""},
		"no leader":         {replicating{three, nil, map[string]error{"2": errors.New("there is no leader")}}, "cannot tell whether the other members can write without n1: there is no leader"},
	} {
		_, err := (&StopJudge{Node: nodeOf(c.cluster)}).judge(t.Context(), absencePictureOf(c.cluster.members), "n1")
		if (err == nil) != (c.why == "") || err != nil && (model.KindOf(err) != model.Conflict || !strings.Contains(err.Error(), c.why)) {
			t.Errorf("%s: got %v, want %q", name, err, c.why)
		}
	}
}
