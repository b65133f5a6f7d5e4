package hosts

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/internal/hosts/promquery"
)

func quietSource(c *cluster) model.AlertSourceRequest {
	c.Prometheus = func(context.Context, model.AlertServer, string) ([]string, error) { return nil, nil }
	return model.AlertSourceRequest{AlertSource: model.AlertSource{Name: "shop", Query: "ALERTS"},
		AlertServer: model.AlertServer{URL: "http://shop.invalid"}}
}

func TestAlerts_QueryMatchesNoRule(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		inCluster(t, fsm.Level, func(c *cluster) {
			reach := promquery.Reach{Never: "no rule"}
			looks := 0
			c.PrometheusReach = func(context.Context, model.AlertServer, string) promquery.Reach {
				looks++
				return reach
			}
			if status, err := c.SetAlertSource(t.Context(), quietSource(c), "eve"); !strings.Contains(status.Error, "no rule") {
				t.Errorf("got %+v, %v", status, err)
			}
			for _, step := range []struct {
				reach promquery.Reach
				holds bool
			}{
				{reach, true},
				{promquery.Reach{Doubt: "a timeout", Failed: true}, true},
				{promquery.Reach{Doubt: "no list of rules"}, false},
				{promquery.Reach{}, false},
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

func TestAlerts_Header(t *testing.T) {
	const header = "X-Scope-OrgID: secret-tenant"
	inCluster(t, fsm.ServingLevel, func(c *cluster) {
		q := quietSource(c)
		q.Header = header
		_, err := c.SetAlertSource(t.Context(), q, "eve")
		c.refused(err, model.Refused, "protocol level 12")
	})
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
