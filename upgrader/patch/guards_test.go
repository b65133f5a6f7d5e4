package patch

import (
	"context"
	"strings"
	"testing"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/lease"
	"github.com/theseusd/theseus/store/fsm"
)

const guardedEstate = `labels: {n1: {env: staging, app: shop}, n2: {env: prod, app: shop}, n3: {env: prod, app: shop}}
schedules: [{name: w, window: Tue 2am-5am, on: app=shop, first: env=staging, bake: 72h, require-approval: true}]
blackouts: [{name: freeze, from: 2098-01-01, until: 2098-01-10, on: env=prod}]
alerts: [{name: shop, query: up, on: env=prod}]
withheld: [{package: jq, version: "2", reason: slow}]`

func inGuardedEstate(t *testing.T, test func(*cluster)) {
	inCluster(t, fsm.Level, func(c *cluster) {
		c.Prometheus = func(context.Context, model.AlertServer, string) ([]string, error) { return nil, nil }
		c.must(fsm.OpAlertsPut, fsm.AlertsPut{Source: lease.AlertSource{AlertSource: model.AlertSource{Name: "shop", Query: "up"}},
			Server: model.AlertServer{URL: "https://shop.invalid"}})
		c.must(fsm.OpWithhold, model.Withheld{PackageVersion: model.PackageVersion{Package: "jq", Version: "2"}, Reason: "slow"})
		plan, err := c.planFile(guardedEstate, false)
		c.ok(err)
		c.ok(plan.Write())
		test(c)
	})
}

// lostBy returns the warnings of the API's routes for a write.
func (c *cluster) lostBy(write func() error) []string {
	c.t.Helper()
	lost, err := c.WatchGuards()
	c.ok(err)
	c.ok(write())
	warnings, err := lost()
	c.ok(err)
	return warnings
}

// The dry run of a file must foresee exactly the warnings that its writes get as single requests.
func TestGuards_Lost(t *testing.T) {
	const (
		freeze   = "blackouts/freeze: it will no longer hold "
		untried  = "schedules/w: n2, n3 will get updates that no first host has tried"
		approval = "schedules/w: an update no longer needs an approval on "
	)
	for name, test := range map[string]struct {
		old, text string
		want      []string
	}{
		"renamed schedule": {"name: w", "name: v", nil},
		"renamed blackout": {"freeze", "thaw", nil},
		"wider source":     {"name: shop, query: up, on: env=prod}", "name: shop, query: up}", nil},
		"longer bake":      {"72h", "96h", nil},
		"longer blackout":  {"01-10", "01-20", nil},
		"blackout cut at both ends": {"from: 2098-01-01, until: 2098-01-10", "from: 2098-01-03, until: 2098-01-04", []string{freeze +
			"n2, n3 between 2098-01-01T00:00:00Z and 2098-01-03T00:00:00Z, nor between 2098-01-05T00:00:00Z and 2098-01-11T00:00:00Z"}},
		"shorter bake": {"72h", "1h", []string{"schedules/w: n2, n3 will get updates after a bake of 1h in place of 72h"}},
		"no bake":      {"bake: 72h, ", "", []string{"schedules/w: n2, n3 will get updates after a bake of 0s in place of 72h"}},
		"no approval":  {", require-approval: true", "", []string{approval + "n2, n3, even in an open run"}},
		"no first hosts": {", first: env=staging, bake: 72h, require-approval: true", "",
			[]string{approval + "n2, n3, even in an open run", untried}},
		"ignored finding": {"bake: 72h", "bake: 72h, ignore: [blackout]",
			[]string{"schedules/w: on n1, n2, n3 its patches will ignore blackout"}},
		"bypass": {"true}]", "true}, {name: v, window: Wed 2am-5am, on: env=prod, ignore: [unapproved]}]",
			[]string{approval + "n2, n3", untried, "schedules/v: on n2, n3 its patches will ignore unapproved"}},
		"other first host": {"first: env=staging", "first: n2", []string{approval + "n2",
			"schedules/w: n2 will get updates that no first host has tried", "schedules/w: updates will no longer be tried on n1 first"}},
		"label": {"n3: {env: prod, app: shop}", "n3: {env: lab}", []string{
			freeze + "n3 between 2098-01-01T00:00:00Z and 2098-01-11T00:00:00Z", "alerts/shop: it will no longer hold n3",
			"schedules/w: it will no longer patch n3, and no other schedule will", approval + "n3"}},
		"earlier end":     {"01-10", "01-05", []string{freeze + "n2, n3 between 2098-01-06T00:00:00Z and 2098-01-11T00:00:00Z"}},
		"later beginning": {"01-01", "01-03", []string{freeze + "n2, n3 between 2098-01-01T00:00:00Z and 2098-01-03T00:00:00Z"}},
		"other query":     {"query: up", "query: down", []string{"alerts/shop: the alerts of its old query will no longer hold n2, n3"}},
		"pruned version": {"withheld: [{package: jq, version: \"2\", reason: slow}]", "",
			[]string{"withheld: later patches may install jq=2; on n2, n3 only after a new approval"}},
	} {
		t.Run(name, func(t *testing.T) {
			inGuardedEstate(t, func(c *cluster) {
				plan, err := c.planFile(strings.Replace(guardedEstate, test.old, test.text, 1), true)
				c.ok(err)
				want := strings.Join(test.want, "\n")
				if got := strings.Join(plan.Result().Warnings, "\n"); !strings.Contains(got, want) {
					t.Errorf("the dry run says:\n%s\nwant:\n%s", got, want)
				}
				if got := strings.Join(c.lostBy(plan.Write), "\n"); got != want {
					t.Errorf("the writes say:\n%s\nwant:\n%s", got, want)
				}
			})
		})
	}
}

func TestGuards_ExclusionAndPause(t *testing.T) {
	inCluster(t, fsm.Level, func(c *cluster) {
		set := func(o model.PatchOptions) error {
			return c.SetSchedule(t.Context(), model.PatchSchedule{Window: staged.Window, Options: &o}, "eve")
		}
		c.ok(set(model.PatchOptions{Exclude: []string{"n3"}, HoldAfter: 1}))
		got := strings.Join(c.lostBy(func() error { return set(model.PatchOptions{}) }), "\n")
		if got != "schedules: a patch of n1, n2 will no longer pause for a person\nschedules: it will no longer exclude n3" {
			t.Errorf("got %q", got)
		}
	})
}
