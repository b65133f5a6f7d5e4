package e2e

import (
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/theseusd/theseus/e2e/lab"
	"github.com/theseusd/theseus/model"
)

// The service fails over to an upgraded host while the upgrade is held before its point of no return.
func TestService_FailoverBeforePointOfNoReturn(t *testing.T) {
	t.Parallel()
	c, kv := newKV(t, nil)
	ctx, m := testContext(t), c.Members[0]
	check(t, c.Staged(ctx, m, kvPackage(t, "1.1.0", "", "rollback: until-leader")))
	check(t, c.Run(ctx, m, `{"probation":"0s","hold":true}`))
	statusWhen(t, c, m, "the hold", func(s lab.Status) bool {
		return s.Point.Passed != "" || s.WaitingFor != nil && strings.Contains(s.WaitingFor.What, "before the point of no return")
	})
	if old := slices.Index(kv.Versions(ctx), "1.0.0"); old >= 0 { // a busy machine may have caused the failover already
		check(t, lab.Until(ctx, "the failover", func() (bool, error) {
			err := kv.Hosts[old].Command(ctx, "hand-over")
			return err == nil, err
		}))
	}
	s := statusWhen(t, c, m, "the point of no return", func(s lab.Status) bool { return s.Point.Passed != "" })
	if s.RollbackPossible {
		t.Errorf("a rollback is reported as possible: %+v", s)
	}
	refused(t, steer(t, c, "rollback", ""), http.StatusConflict, "once it leads", s.ServiceBackups[0].Path)
	endsAs(t, followed(t, c), model.OutcomeCompleted)
	runsKV(t, kv, "1.1.0", "1.1.0", "1.1.0")

	// A host is not safe to stop while the service needs its instance.
	safe := func(m *lab.Member) lab.Answer {
		return must[lab.Answer](t)(c.Do(ctx, m, lab.Request{Method: "GET", Path: "/api/v3/system/consensus/safe-to-stop/" + m.Name}))
	}
	check(t, kv.Hosts[2].Command(ctx, "stop"))
	check(t, lab.Until(ctx, "kv to need n1", func() (bool, error) {
		a := safe(m)
		return a.Status != http.StatusOK && strings.Contains(string(a.Body), "kv cannot spare n1"), a.Problem()
	}))
	check(t, kv.Hosts[2].Command(ctx, "start"))
	check(t, lab.Until(ctx, "n1 to be safe to stop", func() (bool, error) { return safe(m).Status == http.StatusOK, nil }))
}

func TestService_ReleasedDuringUpgrade(t *testing.T) {
	t.Parallel()
	c, kv := newKV(t, nil)
	ctx, m := testContext(t), c.Members[0]
	check(t, c.Staged(ctx, m, kvPackage(t, "1.1.0", "")))
	check(t, c.Run(ctx, m, `{"probation":"1h"}`))
	statusWhen(t, c, m, "a probation", func(s lab.Status) bool { return s.InStep("probation") == 1 })
	first := slices.Index(kv.Versions(ctx), "1.1.0")
	must[string](t)(c.CLI(ctx, m, "service", "release", "kv", "--root", kv.Hosts[first].Root()))
	endsAs(t, followed(t, c), model.OutcomeFailed, "kv was released on its host")
}
