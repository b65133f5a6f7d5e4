package patch

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/theseusd/theseus/internal/text/timetext"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/lease"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/ledger"
)

func (c *cluster) blackout(on, until string) {
	c.t.Helper()
	_, err := c.SetBlackout(c.t.Context(), model.Blackout{Name: "holidays", On: on, Until: until}, "eve")
	c.ok(err)
}

func TestBlackout_BadInput(t *testing.T) {
	inCluster(t, fsm.Level, func(c *cluster) {
		for want, b := range map[string]model.Blackout{
			"ambiguous":      {Name: "a", Until: "03/01/2090"},
			"not a date":     {Name: "a"},
			"in the past":    {Name: "a", Until: "2020-01-01"},
			"not after":      {Name: "a", From: "2090-01-02", Until: "2090-01-01"},
			"years ahead":    {Name: "a", Until: "9999-12-31"},
			"one line":       {Name: "a", Until: "3d", Reason: "a\nb"},
			"cannot name":    {Name: "a b", Until: "3d"},
			"no host has a=": {Name: "a", Until: "3d", On: "a=b"},
		} {
			if _, err := c.SetBlackout(t.Context(), b, "eve"); err == nil || !strings.Contains(err.Error(), want) {
				t.Errorf("got %v, want %s", err, want)
			}
		}
		c.refused(c.RemoveBlackout(t.Context(), "a"), model.NotFound, "blackout list")
	})
}

func TestBlackout_SetAgain(t *testing.T) {
	inCluster(t, fsm.Level, func(c *cluster) {
		c.blackout("", "2090-01-03 Europe/Berlin")
		b, changes, err := planBlackout(c.picture(), model.Blackout{Name: "holidays", Until: "3.1.2090 Europe/Berlin"}, monday)
		if changes || err != nil || b.Until != "2090-01-04T00:00:00+01:00" {
			t.Errorf("got %+v, %v, %v", b, changes, err)
		}
	})
}

func (c *cluster) wantFinding(order model.HostRun, options, want string) {
	c.t.Helper()
	plan, err := c.Plan(c.t.Context(), order, []byte(options))
	c.ok(err)
	var got string
	for _, f := range those(plan.Findings, model.Finding.Refuses) {
		got = f.Name
	}
	if got != want {
		c.t.Errorf("%s: got %v, want %q", options, plan.Findings, want)
	}
}

func TestBlackout_StartByHand(t *testing.T) {
	inCluster(t, fsm.Level, func(c *cluster) {
		c.blackout("n2", "3d")
		c.wantFinding(anyPatch, "", "blackout")
		c.wantFinding(anyPatch, `{"on": "n1"}`, "")
		c.wantFinding(anyPatch, `{"ignore": ["blackout"]}`, "")
		c.wantFinding(model.HostRun{Patch: true, Undo: true}, "", "")
	})
}

func TestBlackout_HeldRunBarsNothing(t *testing.T) {
	inCluster(t, fsm.Level, func(c *cluster) {
		c.ok(c.tryStart(t.Context(), anyPatch, nil, "eve"))
		c.move(model.PhaseRolling)
		c.blackout("", "3d")
		c.wantFinding(anyPatch, `{"ignore": ["blackout"]}`, "")
		c.ok(c.Enter(t.Context(), "n1", model.MaintenanceRequest{Reason: "disk"}, "eve"))
	})
}

func TestBlackout_ScheduleSkipsWindow(t *testing.T) {
	withSchedule(t, func(c *cluster) {
		b := lease.Blackout{Blackout: model.Blackout{Name: "a", From: "2030-01-01T00:00:00Z", Until: "2030-01-02T03:00:00Z"}}
		c.must(fsm.OpBlackoutPut, fsm.BlackoutPut{Blackout: b})
		if c.poll(1, 3) != "" || c.poll(2, 2) != "" || c.poll(2, 3) == "" {
			t.Error("the patch must start when the blackout ends")
		}
		c.wantMessages(0, "")
	})
}

func TestBlackout_SetsHostsAside(t *testing.T) {
	for on, want := range map[string]int{"n2": 1, "": 0} {
		s := newScene(t)
		s.blackout(on)
		s.run().Options.Window = "23:00-01:00 UTC"
		if got := setAside(s.Picture, s.run(), []string{"1", "2"}, s.now); len(got) != want {
			t.Errorf("on %q: got %v", on, got)
		}
	}
}

func TestBlackout_RunNamesHostsSetAside(t *testing.T) {
	inCluster(t, fsm.Level, func(c *cluster) {
		now := time.Now().UTC()
		s := model.PatchSchedule{Window: now.Add(-time.Hour).Format("15:04-") + now.Add(3*time.Hour).Format("15:04 UTC")}
		c.ok(c.SetSchedule(t.Context(), s, "eve"))
		c.blackout("n2", "3d")
		_, err := c.startDue(t.Context(), model.PatchScheduleStatus{PatchSchedule: s}, now)
		c.ok(err)
		c.ok(c.followSchedule(t.Context(), s))
		if up := c.picture().Default(); up.Member("2") != nil || fmt.Sprint(up.Archive.Hosts.Scheduled.LeftOut) != "[2]" {
			t.Errorf("got %+v", up)
		}
	})
}

func TestBlackout_WindowsAreNotMissed(t *testing.T) {
	s := newScene(t)
	s.lacks("a", "")
	s.blackout("n2")
	s.Holds.RemoveBlackout("holidays", stamp(s.now))
	if calls := s.keys(); calls != nil {
		t.Errorf("at its end: %v", calls)
	}
	s.now = s.now.AddDate(0, 0, 28)
	if s.keys() == nil {
		t.Error("nobody is called two cycles later")
	}
}

func TestAlerts_AcceptOnlyPresentSeries(t *testing.T) {
	inCluster(t, fsm.Level, func(c *cluster) {
		firing, failure := []string{"old"}, ErrQuery
		c.Prometheus = func(context.Context, model.AlertServer, string) ([]string, error) { return firing, failure }
		c.PrometheusUptime = func(context.Context, model.AlertServer) (time.Duration, bool) { return time.Hour, true }
		q := model.AlertSourceRequest{AlertSource: model.AlertSource{Name: "shop", Query: "ALERTS"}}
		q.URL = "http://eve:secret@p"
		_, err := c.SetAlertSource(t.Context(), q, "eve")
		c.refused(err, model.Malformed, "invalid query")
		failure = nil
		status, err := c.SetAlertSource(t.Context(), q, "eve")
		if err != nil || strings.Contains(fmt.Sprint(status, c.picture()), "secret") {
			t.Fatalf("got %+v, %v", status, err)
		}
		c.wantFinding(anyPatch, "", "alerts")
		c.ok(c.tryStart(t.Context(), anyPatch, []byte(`{"ignore": ["alerts"]}`), "eve"))
		c.move(model.PhaseRolling)
		if got := fmt.Sprint(c.picture().Default().Options.Alerts); !strings.Contains(got, "shop: old") {
			t.Errorf("the receipt could not name the accepted series: %s", got)
		}
		for _, firing = range [][]string{{"old"}, {"new", "old"}, {"old"}} {
			c.ok(c.recordAlerts(t.Context(), c.picture(), "boot"))
			if p := c.picture(); p.Held(p.Default(), time.Now()) != (len(firing) == 2) {
				t.Errorf("with %q: got %+v", firing, p.HoldsOf(p.Default(), time.Now()))
			}
		}
	})
}

func TestAlerts_RestartEndsNoSeries(t *testing.T) {
	const unknown = -1
	for name, one := range map[string]struct {
		uptime   time.Duration
		silent   bool // the server has not answered once
		firedFor time.Duration
		holds    bool
	}{
		"restarted":                     {time.Minute, true, time.Hour, true},
		"restarted between two queries": {time.Minute, false, time.Hour, true},
		"restarted long ago":            {restartGrace, false, time.Hour, false},
		"fired only since the restart":  {5 * time.Minute, false, time.Minute, false},
		"only the network has failed":   {24 * time.Hour, true, time.Hour, false},
		"another server, after a gap":   {unknown, true, time.Hour, true},
		"another server, without a gap": {unknown, false, time.Hour, false},
	} {
		inCluster(t, fsm.Level, func(c *cluster) {
			var failure error
			c.Prometheus = func(context.Context, model.AlertServer, string) ([]string, error) { return nil, failure }
			c.PrometheusUptime = func(context.Context, model.AlertServer) (time.Duration, bool) {
				return one.uptime, one.uptime != unknown
			}
			q := model.AlertSourceRequest{AlertSource: model.AlertSource{Name: "shop", Query: "ALERTS"}}
			q.URL = "http://p"
			_, err := c.SetAlertSource(t.Context(), q, "eve")
			c.ok(err)
			source := *c.picture().Holds.Source("shop")
			source.Seen = source.Seen.After(lease.AlertAnswer{Series: []string{"ShopDown"}, At: stamp(time.Now().Add(-one.firedFor))})
			if one.silent {
				failure = errors.New("connection refused")
				source.Seen = source.Seen.After(c.askSource(t.Context(), c.picture(), source, reachPause))
				failure = nil
			}
			seen := source.Seen.After(c.askSource(t.Context(), c.picture(), source, reachPause))
			if holds := len(seen.Firing()) > 0; holds != one.holds {
				t.Errorf("%s: got %+v", name, seen)
			}
		})
	}
}

func TestPlanBlackout_ReusedName(t *testing.T) {
	const from, until, later = "2030-01-01T00:00:00Z", "2030-01-03T00:00:00Z", "2030-03-01T00:00:00Z"
	var p ledger.Picture
	p.Cluster.Level = fsm.Level
	p.Holds.Blackouts = []lease.Blackout{{Blackout: model.Blackout{Name: "release", From: from, Until: until}}}
	for name, c := range map[string]struct{ now, until, want string }{
		"an active one is prolonged":    {"2030-01-02T00:00:00Z", later, from},
		"an ended one is applied again": {"2030-02-01T00:00:00Z", until, from},
		"an ended one's name is reused": {"2030-02-01T00:00:00Z", later, "2030-02-01T00:00:00Z"},
	} {
		b, _, err := planBlackout(p, model.Blackout{Name: "release", Until: c.until}, timetext.Stored(c.now))
		if err != nil || b.From != c.want {
			t.Errorf("%s: it begins at %s (%v), want %s", name, b.From, err, c.want)
		}
	}
}
