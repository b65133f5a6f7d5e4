package patch

import (
	"slices"
	"strings"
	"testing"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
)

func TestBlackout_NamesWindows(t *testing.T) {
	inCluster(t, fsm.Level, func(c *cluster) {
		c.ok(c.SetSchedule(t.Context(), model.PatchSchedule{Window: "02:00-05:00 Australia/Sydney", Options: &model.PatchOptions{On: "n1,n2"}}, "eve"))
		for _, one := range []struct {
			from, until, on string
			want            []string
		}{
			{"2090-12-20", "2090-12-21", "", []string{
				"it covers 2 windows of the schedule: Thu 2090-12-21 02:00 AEDT, Fri 2090-12-22 02:00 AEDT",
				"it does not cover the last window before it, Wed 2090-12-20 02:00 AEDT, nor the next after it, Sat 2090-12-23 02:00 AEDT"}},
			{"2090-12-20 16:00", "2091-01-03", "n1", []string{"15 windows", "12-21 02:00 AEDT (only in part)", "9 more", "2091-01-04 02:00"}},
			{"2090-12-20 08:00", "2090-12-20 09:00", "", []string{"covers no window", "after it, Thu 2090-12-21"}},
			{"2090-12-20", "2099-01-01", "", []string{"at least 1000 windows"}},
			{"2090-12-20", "2090-12-21", "n3", nil},
		} {
			status, err := c.SetBlackout(t.Context(), model.Blackout{Name: "holidays", From: one.from, Until: one.until, On: one.on}, "eve")
			got := strings.Join(status.Notes, "\n")
			lacks := func(text string) bool { return !strings.Contains(got, text) }
			if slices.ContainsFunc(one.want, lacks) || (got == "") != (one.want == nil) {
				t.Errorf("from %s until %s: %s, %v", one.from, one.until, got, err)
			}
		}
	})
}

func TestSetup_NamesWindowsOfBlackout(t *testing.T) {
	inCluster(t, fsm.Level, func(c *cluster) {
		plan, err := c.planFile(`schedules: [{name: shop, window: Wed 02:00-05:00 Australia/Sydney}]
blackouts: [{name: holidays, from: 2090-12-20, until: 2090-12-31}]`, false)
		c.ok(err)
		want := []string{"blackouts/holidays: it covers 1 window of schedules/shop: Wed 2090-12-27 02:00 AEDT",
			"blackouts/holidays: it does not cover the last window before it, Wed 2090-12-20 02:00 AEDT, nor the next after it, Wed 2091-01-03 02:00 AEDT"}
		if got := plan.Result().Notes; !slices.Equal(got, want) {
			t.Errorf("got %q", got)
		}
	})
}
