package patch

import (
	"slices"
	"strings"
	"testing"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/patch/turn"
)

func TestReliance(t *testing.T) {
	inGuardedEstate(t, func(c *cluster) {
		want := func(first, line string) {
			t.Helper()
			got, err := c.ScheduleReliance(t.Context(), model.PatchSchedule{Options: &model.PatchOptions{First: first}})
			if err != nil || got != line {
				t.Errorf("--first %s:\ngot  %s, %v\nwant %s", first, got, err, line)
			}
		}
		want("", "")
		want("n1", "the bake relies on what the hosts plainly show; it lacks probes, alerts; logins and an own test are unknown on n1")

		c.must(fsm.OpMemberReport, fsm.MemberReport{Member: model.Member{ID: "2", Name: "n2",
			Services: []model.Instance{{Service: "db", Healthy: true}, {Service: "web", Healthy: true}}}})
		c.tests = map[string]turn.Tests{"1": {Own: model.NeedNo}, "2": {Own: model.NeedYes, Logins: []string{"db"}},
			"3": {Own: model.NeedUnknown}}
		const bare = "the bake relies on what the hosts plainly show; it lacks probes, logins, an own test (`healthy` in host.yaml on n1), alerts"
		const full = "the bake relies on probes (db, web), logins (db), an own test (n2), alerts (shop)"
		want("n1", bare)
		want("n2", full)
		want("n1,n2", full+"; it lacks an own test (`healthy` in host.yaml on n1)")
		want("n2,n3", full+"; an own test is unknown on n3, where theseusd cannot read host.yaml")

		plan, err := c.planFile(strings.Replace(guardedEstate, "72h", "96h", 1), false)
		c.ok(err)
		if got := plan.Result().Notes; !slices.Equal(got, []string{"schedules/w: " + bare}) {
			t.Errorf("apply says %q", got)
		}
	})
}

func TestReliance_OfRun(t *testing.T) {
	inCluster(t, fsm.Level, func(c *cluster) {
		c.tests = map[string]turn.Tests{"1": {Own: model.NeedYes}}
		got, err := c.RunReliance(t.Context(), c.planForN2(model.HostWork{}))
		if err != nil || got != "the bake relies on an own test (n1); it lacks probes, logins, alerts" {
			t.Errorf("got %q, %v", got, err)
		}
	})
}
