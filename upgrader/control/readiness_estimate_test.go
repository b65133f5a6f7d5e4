package control

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/node/nodetest"
	"github.com/theseusd/theseus/upgrader/rollout/sample"
)

// fakeEstimates holds each member's estimate. Members without one are down.
type fakeEstimates map[string]Estimate

func (m fakeEstimates) Call(_ context.Context, member, _ string, _, out any) error {
	e, up := m[member]
	if !up {
		return errors.New("connection refused")
	}
	*out.(*[]Estimate) = []Estimate{e}
	return nil
}

func (fakeEstimates) Voters() []string { return nil }

// applied is a log without records.
type applied struct {
	nodetest.NoRecords
}

func (applied) Applied() uint64 { return 1 }

func TestForecast_UsesSlowestMember(t *testing.T) {
	c := &Checker{Node: nodeOf(fakeEstimates{
		"n1": {Name: sample.Form, Items: 10, Commits: 1, Took: time.Minute},
		"n2": {Name: sample.Form, Items: 1200, Commits: 12, Took: 2 * time.Minute},
	})}
	c.Records = applied{}
	p := ledger.Picture{Members: map[string]model.Member{"n1": {ID: "n1"}, "n2": {ID: "n2"}, "n3": {ID: "n3"}},
		Runs: []*model.Upgrade{{Archive: model.Archive{Migrations: []model.Migration{{Name: sample.Form, Phase: model.Migrate}}}}}}
	e := c.tryMigrations(t.Context(), p, p.Default(), model.Options{}, time.Second)
	for _, one := range []struct {
		throttle int64
		want     string
	}{
		{0, "1200 items are to be migrated in 12 writes. In mode complete that takes about 4m at least, and other writes are refused meanwhile; in mode background about 8m, pausing half of the time, while"},
		{2, "In mode complete that takes about 10m at least, and other writes are refused meanwhile; in mode background about 10m, at most 2 items per second, while"},
		{1000, "In mode complete that takes about 4m at least, and other writes are refused meanwhile; in mode background about 4m, at most 1000 items per second"},
	} {
		e.options.Throttle = one.throttle
		if f := e.forecast([]string{sample.Form}, 10*time.Second); !strings.Contains(f.What, one.want) {
			t.Errorf("throttled to %d: %s", one.throttle, f.What)
		}
	}
}
