package patch

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/lease"
	"github.com/theseusd/theseus/store/fsm"
)

func quietSource(c *cluster) model.AlertSourceRequest {
	c.Prometheus = func(context.Context, model.AlertServer, string) ([]string, error) { return nil, nil }
	return model.AlertSourceRequest{AlertSource: model.AlertSource{Name: "shop", Query: "ALERTS"},
		AlertServer: model.AlertServer{URL: "http://shop.invalid"}}
}

func TestAlerts_QueryMatchesNoRule(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		inCluster(t, fsm.Level, func(c *cluster) {
			reach := QueryReach{Never: "no rule"}
			looks := 0
			c.PrometheusReach = func(context.Context, model.AlertServer, string) QueryReach {
				looks++
				return reach
			}
			if status, err := c.SetAlertSource(t.Context(), quietSource(c), "eve"); !strings.Contains(status.Error, "no rule") {
				t.Errorf("got %+v, %v", status, err)
			}
			for _, step := range []struct {
				reach QueryReach
				holds bool
			}{
				{reach, true},
				{QueryReach{Doubt: "a timeout", Failed: true}, true},
				{QueryReach{Doubt: "no list of rules"}, false},
				{QueryReach{}, false},
			} {
				reach = step.reach
				time.Sleep(reachPause)
				looks = 0
				for range 2 {
					c.ok(c.recordAlerts(t.Context(), c.picture(), "boot"))
				}
				if h := c.picture().Holds.Sources[0].Unknown(); (h.Cause != "") != step.holds || looks != 1 {
					t.Errorf("with %+v: %+v after %d looks", reach, h, looks)
				}
				test, err := c.AnswerAlertTest(t.Context(), "shop")
				lacksWarning := !step.holds && test.Warning != reach.Doubt
				if (test.Error != "") != step.holds || lacksWarning {
					t.Errorf("with %+v the test says %+v, %v", reach, test, err)
				}
			}
		})
	})
}

func TestAlerts_LostPrometheus(t *testing.T) {
	type moment struct {
		firing, warns bool
		rules         int
		noTargets     bool
		pending       []string
	}
	whole, firing, warning := moment{rules: 3}, moment{rules: 3, firing: true}, moment{warns: true}
	for name, story := range map[string]struct {
		moments []moment
		want    string // a part of the error; "" for a quiet source
	}{
		"dropped":             {[]moment{firing, warning, {}}, "lists only 0 of its 3 alerting rules"},
		"dropped while quiet": {[]moment{whole, {}}, "lists only 0"},
		"one of several":      {[]moment{whole, warning, {rules: 2}, {rules: 2}}, "lists only 2"},
		"with its alert":      {[]moment{firing, {rules: 2}}, "lists only 2"},
		"no remote writes":    {[]moment{{firing: true}, {noTargets: true}}, "no longer has samples"},
		"restarted":           {[]moment{firing, {}, {rules: 3, pending: []string{"Down"}}}, "about to fire Down"},
		"back":                {[]moment{firing, warning, {}, whole}, ""},
		"rule deleted":        {[]moment{whole, {rules: 2}}, ""},
		"never listed any":    {[]moment{{firing: true, noTargets: true}, warning, {noTargets: true}}, ""},
	} {
		synctest.Test(t, func(t *testing.T) {
			inCluster(t, fsm.Level, func(c *cluster) {
				now := story.moments[0]
				q := quietSource(c)
				c.PrometheusUptime = func(context.Context, model.AlertServer) (time.Duration, bool) { return 24 * time.Hour, true }
				c.Prometheus = func(context.Context, model.AlertServer, string) ([]string, error) {
					switch {
					case now.warns:
						return nil, errors.New("series may be missing")
					case now.firing:
						return []string{`Down{job="shop"}`}, nil
					}
					return nil, nil
				}
				c.PrometheusBacking = func(context.Context, model.AlertServer, string) (Backing, error) {
					b := lease.Backing{Rules: now.rules, Targets: !now.noTargets}
					return Backing{Backing: b, Unsettled: now.pending}, nil
				}
				_, err := c.SetAlertSource(t.Context(), q, "eve")
				c.ok(err)
				for _, now = range story.moments[1:] {
					time.Sleep(reachPause)
					c.ok(c.recordAlerts(t.Context(), c.picture(), "boot"))
					c.surveys = surveys{} // as after a change of the leader
				}
				seen := c.picture().Holds.Sources[0].Seen
				quiet := seen.Error == "" && len(seen.Firing()) == 0
				if quiet != (story.want == "") || !strings.Contains(seen.Error, story.want) {
					t.Errorf("%s: got %+v, want %q", name, seen, story.want)
				}
			})
		})
	}
}

func TestAlerts_Header(t *testing.T) {
	const header = "X-Scope-OrgID: secret-tenant"
	inCluster(t, fsm.Level, func(c *cluster) {
		want := func(header string) {
			t.Helper()
			if server, err := c.alertServer("shop"); server.Header != header {
				t.Errorf("the header is %q (%v), want %q", server.Header, err, header)
			}
		}
		q := quietSource(c)
		q.Header = header + "\n"
		status, err := c.SetAlertSource(t.Context(), q, "eve")
		exported := c.exported()
		if !status.HasHeader || strings.Contains(fmt.Sprint(status, exported, c.picture()), "secret-tenant") {
			t.Errorf("got %+v, %v, and the file %s", status, err, exported)
		}
		_, err = c.SetAlertSource(t.Context(), model.AlertSourceRequest{AlertSource: q.AlertSource}, "eve")
		c.ok(err)
		c.applyFile(exported, true, "")
		want(header)

		c.applyFile("alerts: [{name: shop, query: ALERTS}]", false, "change alerts/shop")
		want("")
		_, err = c.planFile(exported, false)
		c.refused(err, model.Refused, "has no header")

		_, err = c.SetAlertSource(t.Context(), q, "eve")
		c.ok(err)
		q.AlertServer = model.AlertServer{URL: "http://another.invalid"}
		_, err = c.SetAlertSource(t.Context(), q, "eve")
		c.ok(err)
		want("")
	})
}
