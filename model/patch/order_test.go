package patch

import (
	"slices"
	"testing"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/spec"
)

// Host a leads etcd and Theseus, b holds the floating address, and c leads Patroni.
func TestOrder_FollowsTheClients(t *testing.T) {
	for _, c := range []struct {
		undo         bool
		broken, want string
	}{
		{true, "pgbouncer", "cab"}, {true, "patroni", "cab"}, {true, "haproxy", "bac"}, {false, "", "bac"}, {false, "pgbouncer", "acb"},
	} {
		rows := []model.Progress{{ID: "a"}, {ID: "b", Ranks: map[string]int{"haproxy": 1}}, {ID: "c"}}
		s := spec.Survey{Leader: "a", Instances: map[string][]model.Instance{}}
		for _, row := range rows {
			for _, in := range []model.Instance{
				{Service: "etcd", Leader: row.ID == "a"}, {Service: "haproxy"},
				{Service: "patroni", Leader: row.ID == "c"}, {Service: "pgbouncer", Fronts: []string{"patroni"}},
			} {
				in.Healthy = in.Service != c.broken
				s.Instances[row.ID] = append(s.Instances[row.ID], in)
			}
		}
		up := &model.Upgrade{Archive: model.Archive{Hosts: &model.HostRun{Patch: true, Undo: c.undo}}}
		slices.SortStableFunc(rows, func(a, b model.Progress) int { return Kind.Order(up, s, a, b) })
		if got := rows[0].ID + rows[1].ID + rows[2].ID; got != c.want {
			t.Errorf("%+v: the order is %s", c, got)
		}
	}
}
