package patch

import (
	"fmt"
	"strings"
	"testing"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/label"
	"github.com/theseusd/theseus/store/fsm"
)

// labelled has n1 in staging, and the others in production.
func labelled(t *testing.T, test func(*cluster)) {
	inCluster(t, fsm.Level, func(c *cluster) {
		c.ok(c.Label(t.Context(), []string{"n1", "n2", "n3"}, model.Labels{"env": "production", "old": "x"}, nil))
		c.ok(c.Label(t.Context(), []string{"n1"}, model.Labels{"env": "staging"}, []string{"old"}))
		test(c)
	})
}

func TestLabel_BadInputChangesNothing(t *testing.T) {
	labelled(t, func(c *cluster) {
		ctx, n2, many := t.Context(), []string{"n2"}, model.Labels{}
		for i := range label.Limit - 1 {
			many[fmt.Sprint(i)] = "x"
		}
		c.refused(c.Label(ctx, []string{"n1", "n2"}, many, nil), model.Refused, "may have 32 labels")
		c.refused(c.Label(ctx, []string{"n2", "n9"}, model.Labels{"a": "b"}, nil), model.NotFound, "no host")
		c.refused(c.Label(ctx, n2, model.Labels{"a": "b"}, []string{"a"}), model.Malformed, "both set and removed")
		c.refused(c.Label(ctx, n2, nil, []string{"evn"}), model.NotFound, "there is no label evn on n2")
		for _, value := range []string{"", "a b", "<b>", "a,b", "a\n", "a-", strings.Repeat("a", 64)} {
			c.refused(c.Label(ctx, n2, model.Labels{"a": value}, nil), model.Malformed, "1 to 63")
		}
		if got := fmt.Sprint(c.picture().Labels); got != "map[1:map[env:staging] 2:map[env:production old:x] 3:map[env:production old:x]]" {
			t.Error(got)
		}
	})
}

func TestStart_BadSelection(t *testing.T) {
	labelled(t, func(c *cluster) {
		for options, want := range map[string]string{
			`{"on":"env=test"}`:                    "no host has env=test",
			`{"on":"env=staging,old=x"}`:           "no host has env=staging and old=x",
			`{"on":"staging"}`:                     `there is no host "staging"`,
			`{"on":"n1,env=staging"}`:              "either names",
			`{"on":"n1,"}`:                         "either names",
			`{"on":""}`:                            "it is empty",
			`{"on":"env!=staging"}`:                "cannot be a label's name",
			`{"on":"n1","exclude":["n1"]}`:         "none of its hosts takes part",
			`{"parallel":0}`:                       "a whole number from 1",
			`{"parallel":"200%"}`:                  "a whole number from 1",
			`{"apart":"rack"}`:                     "no host of this run has the label rack",
			`{"apart":"env=staging"}`:              "the name of one label",
			`{"bake":"1h"}`:                        "with --first",
			`{"first":"n1","bake":"soon"}`:         "write it as 72h",
			`{"first":"n1,n2,n3"}`:                 "none would follow",
			`{"first":"n1","on":"env=production"}`: "--on must include them",
		} {
			if err := c.tryStart(t.Context(), hostsPatch, []byte(options), "eve"); err == nil || !strings.Contains(err.Error(), want) {
				t.Errorf("%s: got %v, want %q", options, err, want)
			}
		}
		if runs := c.picture().Runs; len(runs) > 0 {
			t.Errorf("%d runs have started", len(runs))
		}
	})
}

func TestPlan_SkipsTheFirstHostsOfASchedule(t *testing.T) {
	labelled(t, func(c *cluster) {
		options := &model.PatchOptions{On: "n1,n2", First: "env=staging"}
		c.ok(c.SetSchedule(t.Context(), model.PatchSchedule{Name: "weekly", Window: "Tue 02:00-05:00", Options: options}, "eve"))
		for request, want := range map[string]bool{`{}`: true, `{"on":"n2"}`: true, `{"on":"n1,n3"}`: false, `{"first":"n1"}`: false} {
			plan, err := c.Plan(t.Context(), hostsPatch, []byte(request))
			c.ok(err)
			if strings.Contains(fmt.Sprint(plan.Findings), "weekly tries updates on env=staging first") != want || !plan.OK {
				t.Errorf("%s: got %+v", request, plan)
			}
		}
	})
}

func TestStart_ChangedCluster(t *testing.T) {
	labelled(t, func(c *cluster) {
		m := c.picture().Members["2"]
		m.Services = []model.Instance{{Service: "db", Cluster: "b", FormerCluster: "a"}}
		c.must(fsm.OpMemberReport, fsm.MemberReport{Member: m})
		if err := c.tryStart(t.Context(), hostsPatch, nil, "eve"); err == nil || !strings.Contains(err.Error(), `was in the cluster "a"`) {
			t.Errorf("got %v", err)
		}
		c.ok(c.tryStart(t.Context(), hostsPatch, []byte(`{"ignore":["cluster"]}`), "eve"))
		if in := c.picture().Members["2"].Services[0]; in.FormerCluster != "" {
			t.Errorf("the accepted change is still open: %+v", in)
		}
	})
}

func TestSchedules_EachForItsHosts(t *testing.T) {
	labelled(t, func(c *cluster) {
		for _, env := range []string{"staging", "production"} {
			c.ok(c.SetSchedule(t.Context(), model.PatchSchedule{Name: env, Window: "02:00-05:00", Options: &model.PatchOptions{On: "env=" + env}}, "eve"))
		}
		last := func(name string) model.PatchAttempt {
			status, err := c.NamedSchedule(name)
			c.ok(err)
			return *status.Last
		}
		c.poll(1, 3)
		staging, production := last("staging").Upgrade, last("production").Upgrade
		c.must(fsm.OpUpgradePause, fsm.UpgradePause{ID: staging})
		c.must(fsm.OpUpgradeStop, fsm.UpgradeRef{ID: production})
		c.must(fsm.OpUpgradeClear, fsm.UpgradeRef{ID: production})
		c.poll(2, 3)
		if next := c.picture().ByID(last("production").Upgrade); next == nil || len(next.Members) != 2 || last("staging").Refusal == "" {
			t.Errorf("production: %+v; staging: %+v", last("production"), last("staging"))
		}
		c.refused(c.RemoveNamedSchedule(t.Context(), "stagin", "eve"), model.NotFound, "no patch schedule")
		c.ok(c.RemoveNamedSchedule(t.Context(), "staging", "eve"))
		if all, err := c.Schedules(); err != nil || len(all) != 1 {
			t.Errorf("%+v, %v", all, err)
		}
	})
}

func TestStart_TwoAtOnce(t *testing.T) {
	labelled(t, func(c *cluster) {
		c.meanwhile = func() { c.ok(c.tryStart(t.Context(), hostsPatch, []byte(`{"on":"n1"}`), "eve")) }
		c.ok(c.tryStart(t.Context(), hostsPatch, []byte(`{"on":"n2"}`), "eve"))
		if runs := c.picture().Runs; len(runs) != 2 {
			t.Errorf("%d runs have started", len(runs))
		}
	})
}
