package patch

import (
	"context"
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/confirm"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/ledger"
)

// offering plans the same updates for n1 until a test changes them.
type offering struct {
	*cluster
	updates []model.PackageChange
}

func (o *offering) PlanHosts(context.Context, ledger.Picture, *model.Upgrade) model.HostPlan {
	return model.HostPlan{Hosts: []model.PlannedHost{{Name: "n1", HostWork: model.HostWork{Packages: o.updates}}}}
}

func TestStart_ConfirmedPlan(t *testing.T) {
	inCluster(t, fsm.WayBackLevel, func(c *cluster) {
		hosts := &offering{c, []model.PackageChange{{Name: "jq", From: "1", To: "2"}}}
		c.Agents = hosts
		order := model.HostRun{Patch: true, Reboot: model.RebootIfNeeded}
		seePlan := func() context.Context {
			plan, err := c.Plan(t.Context(), order, nil)
			c.ok(err)
			shown, err := confirm.Parse(plan.Confirm)
			c.ok(err)
			return confirm.With(t.Context(), shown)
		}

		early := seePlan()
		hosts.updates = append(hosts.updates, model.PackageChange{Name: "curl", From: "7", To: "8"})
		c.refused(c.tryStart(early, order, nil, "ann"), model.Conflict, "the plan has changed")

		c.ok(c.tryStart(seePlan(), order, nil, "ann"))
		if got := c.picture().Default().Archive.Confirmed.Versions; !slices.Equal(got, []string{"curl=8", "jq=2"}) {
			t.Errorf("the run may install %q", got)
		}
	})
}

// The other write arrives after all checks of the request, just before its command.
func TestBlackout_ConfirmedStateDecidesRace(t *testing.T) {
	inCluster(t, fsm.WayBackLevel, func(c *cluster) {
		set := func(until string) model.Blackout {
			status, err := c.SetBlackout(t.Context(), model.Blackout{Name: "cut", Until: until}, "bob")
			c.ok(err)
			return status.Blackout
		}
		remove := func(shown model.Blackout) error {
			given := fsm.New(fsm.OpBlackoutDelete, fsm.HoldRef{Name: "cut"}).GivenBy(model.Actor{By: "ann"}, fsm.WayBackLevel)
			return c.records.Apply(given.BoundTo(fsm.BlackoutState(shown)))
		}
		shown := set("2099-01-01")
		extended := set("2099-02-01")

		err := remove(shown)
		if left, _ := c.Blackouts(time.Now()); !errors.Is(err, fsm.ErrChanged) || len(left) != 1 {
			t.Errorf("got %v, and %d blackouts are left", err, len(left))
		}
		c.ok(remove(extended))
	})
}
