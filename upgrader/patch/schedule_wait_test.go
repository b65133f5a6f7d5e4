package patch

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/patch"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/control"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/preflight"
)

func (c *cluster) wantCalls(want string) {
	c.t.Helper()
	calls, err := c.Calls(time.Now().Add(2 * refusalPause))
	c.ok(err)
	var keys []string
	for _, call := range calls {
		keys = append(keys, call.Key)
	}
	if got := strings.Join(keys, " "); got != want {
		c.t.Errorf("the calls are %q, want %q", got, want)
	}
}

func TestRefusal_AcrossLevels(t *testing.T) {
	for raisedOn := range 3 { // the day
		inCluster(t, fsm.IdentityLevel, func(c *cluster) {
			c.ok(c.SetSchedule(t.Context(), model.PatchSchedule{Window: "02:00-05:00 UTC"}, "eve"))
			c.found = []model.Finding{{Name: preflight.Unreachable, Severity: model.Hard, What: "all are down"}}
			for day, want := range []string{"", "schedule/", "schedule/"} {
				if day == raisedOn {
					c.must(fsm.OpClusterLevel, fsm.ClusterLevel{Before: fsm.IdentityLevel, Level: fsm.Level})
				}
				c.poll(day+1, 2)
				c.wantCalls(want)
			}
			c.found = nil
			status, err := c.NamedSchedule("")
			c.ok(err)
			c.ok(c.reviewRefusal(t.Context(), status, monday))
			c.wantCalls("")
		})
	}
}

func TestSchedule_CallsIfChecksKeepFailing(t *testing.T) {
	withSchedule(t, func(c *cluster) {
		for day, want := range []string{"", "schedule/", "", ""} {
			c.poll(day+1, 2)
			if day == 2 {
				c.finish()
			} else {
				c.move(model.PhaseFailed)
			}
			c.wantCalls(want)
		}
	})
}

// withoutN3 has the finding of the real checks for a host that is down.
type withoutN3 struct{ *cluster }

func (c withoutN3) Obstacles(ctx context.Context, p ledger.Picture, up *model.Upgrade, r control.StartRequest,
	e control.Extent) (model.Options, []model.Finding, error) {
	options, found, err := c.cluster.Obstacles(ctx, p, up, r, e)
	if !options.Beside() || up.Member("3") != nil {
		found = append(found, model.Finding{Name: preflight.Unreachable, Severity: model.Hard, Member: "n3"})
	}
	return options, found, err
}

func TestSchedule_PlainWithHostDown(t *testing.T) {
	for goesOn, options := range map[bool]*model.PatchOptions{true: nil, false: {Ignore: []string{patch.FindingUnprotected}}} {
		inCluster(t, fsm.Level, func(c *cluster) {
			c.Checker = withoutN3{c}
			c.ok(c.SetSchedule(t.Context(), model.PatchSchedule{Window: "02:00-05:00 UTC", Options: options}, "eve"))
			if started := c.poll(1, 2) != ""; started != goesOn {
				t.Fatalf("with %+v, a patch has started: %v", options, started)
			}
			if up := c.picture().Default(); goesOn && (len(up.Members) != 2 || len(up.Options.Exclude) > 0) {
				t.Errorf("n3 must be left out, and still count in its groups: %+v", up)
			}
		})
	}
}
