package turn

import (
	"testing"

	"github.com/theseusd/theseus/host/condition"
	"github.com/theseusd/theseus/internal/os/unit"
)

func TestWatch_RetiredUnit(t *testing.T) {
	const agent = "agent.service"
	names := []string{agent, "ssh.service"}
	runs := condition.Condition{UnitFiles: names, Enabled: names, Ports: map[string]string{"9100/tcp": agent},
		Units: map[string]unit.Summary{agent: {Duty: unit.Always, Well: true, Active: true}}}
	failed := map[string]unit.Summary{agent: {Failed: true, Description: "it has failed"}}
	stopped := condition.Condition{UnitFiles: names, Enabled: names}
	disabled := condition.Condition{UnitFiles: names, Enabled: names[1:]}
	runsDisabled := runs
	runsDisabled.Enabled = disabled.Enabled
	deleted := condition.Condition{}
	dead := condition.Condition{UnitFiles: names, Enabled: names, Units: failed, Stops: map[string]unit.Cause{agent: unit.Unasked}}
	for name, c := range map[string]struct {
		looks           []condition.Condition // from the end of the turn on
		faults, stopped int
	}{
		"deleted":                {looks: []condition.Condition{runs, deleted}},
		"stopped, then deleted":  {looks: []condition.Condition{runs, stopped, deleted}},
		"stopped with an error":  {looks: []condition.Condition{runs, {Units: failed}}},
		"disabled":               {looks: []condition.Condition{runs, disabled}},
		"only stopped":           {looks: []condition.Condition{runs, stopped}, stopped: 1},
		"removed by the patch":   {looks: []condition.Condition{deleted}, faults: 1},
		"disabled by the patch":  {looks: []condition.Condition{runsDisabled, disabled}, faults: 1},
		"dead, and then deleted": {looks: []condition.Condition{runs, dead, deleted}, faults: 1},
	} {
		one := watch{Before: runs}
		var now condition.Condition
		for _, now = range c.looks {
			one.noteSurvivors(now)
		}
		e := baselineEvidence{now: now, before: one.expected(now)}
		e.addLosses()
		if held := one.holding(now); len(e.faults) != c.faults || len(e.stopped) != c.stopped || len(held) > 0 {
			t.Errorf("%s: faults %q, stopped %q, losses %v", name, e.faults, e.stopped, held)
		}
	}
}
