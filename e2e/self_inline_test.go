package e2e

import (
	"net/http"
	"testing"

	"github.com/theseusd/theseus/e2e/lab"
	"github.com/theseusd/theseus/model"
)

const inlinePath = "/api/v3/system/upgrade"

func TestSingleStepUpgrade_OneMember(t *testing.T) {
	t.Parallel()
	c := newCluster(t, func(p *lab.Plan) { p.Size = 1 })
	ctx := testContext(t)
	m := c.Members[0]
	before := must[lab.Snapshot](t)(c.Look(ctx))
	r := staging(t, archive(t, v110), "")
	r.Path = inlinePath

	a := must[lab.Answer](t)(c.Do(ctx, m, r))

	answered(t, a, nil, http.StatusCreated)
	check(t, lab.Until(ctx, "the other version", func() (bool, error) {
		var info model.Info
		err := c.Get(ctx, m, "/api/v3/info", &info)
		return info.Version == "1.1.0", err
	}))
	after := must[lab.Snapshot](t)(c.Look(ctx))
	if after.Members[m.Name].PID != before.Members[m.Name].PID {
		t.Errorf("runs as %+v, was %+v", after, before)
	}
}
