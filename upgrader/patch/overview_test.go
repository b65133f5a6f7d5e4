package patch

import (
	"strings"
	"testing"
	"time"

	"github.com/theseusd/theseus/host/system"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
)

func TestPatching_Calls(t *testing.T) {
	const day = 24 * time.Hour
	since := model.Stamp(monday)
	waiting := func(name, source, leftOut string) model.PatchState {
		u := model.WaitingUpdate{Package: name, Version: "2", Source: source, LeftOut: leftOut, FirstSeen: since, Since: since}
		return model.PatchState{Updates: 1, Security: []model.WaitingUpdate{u}}
	}
	restarted := model.PatchState{Restart: &model.ForeignRestart{Services: "db", Packages: "libc6", At: since}}
	for name, one := range map[string]struct {
		member string
		state  model.PatchState
		down   bool
		after  time.Duration
		want   string
	}{
		"second bake": {member: "2", state: waiting("curl", "", ""), after: 27 * day},
		"two cycles": {member: "2", state: waiting("curl", "", ""), after: 28 * day,
			want: "28 days. Run `theseus host patch --yes --bake 72h --first n1 --on n1,n2 --security`"},
		"withheld": {member: "2", state: waiting("libdb", "db", system.LeftOutWithheld), after: 28 * day,
			want: "host allow db-server=2`"},
		"allowed": {member: "2", state: waiting("curl", "curl", system.LeftOutWithheld), after: 28 * day},
		"held": {member: "2", state: waiting("curl", "", system.LeftOutHeld), after: 28 * day,
			want: "On n2, run `sudo apt-mark unhold"},
		"off for a week": {member: "2", down: true, after: 8 * day},
		"off for good":   {member: "2", down: true, after: 28 * day, want: "ha remove n2"},
		"scheduled":      {member: "2", state: model.PatchState{TakenOver: true}},
		"unscheduled":    {member: "3", state: model.PatchState{TakenOver: true}, want: "--on n3`"},
		"source":         {member: "3", state: model.PatchState{SourceError: "EXPKEYSIG"}, want: "n3: EXPKEYSIG"},
		"restart":        {member: "3", state: restarted, want: "--take-over"},
		"old restart":    {member: "3", state: restarted, after: day},
	} {
		inCluster(t, fsm.Level, func(c *cluster) {
			weekly := model.PatchSchedule{Window: "Sun 02:00-05:00 UTC", Options: &model.PatchOptions{On: "n1,n2", First: "n1", Bake: "72h"}}
			c.ok(c.SetSchedule(t.Context(), weekly, "eve"))
			c.must(fsm.OpWithhold, model.Withheld{PackageVersion: model.PackageVersion{Package: "db-server", Version: "2", Source: "db"}})
			c.must(fsm.OpHostState, fsm.HostState{Member: "1", State: &model.PatchState{}})
			c.must(fsm.OpHostState, fsm.HostState{Member: one.member, State: &one.state})
			if one.down {
				down := model.Trouble{Type: model.NoticeMemberDown, Since: since, Hosts: []model.TroubledHost{{ID: one.member}}}
				c.must(fsm.OpTroublesPut, fsm.TroublesPut{Open: []model.Trouble{down}})
			}
			o, err := c.Patching(monday.Add(one.after))
			c.ok(err)
			if len(o.Calls) != min(len(one.want), 1) || one.want != "" && !strings.Contains(o.Calls[0].Text, one.want) {
				t.Errorf("%s: the calls are %+v", name, o.Calls)
			}
			for _, call := range o.Calls {
				if strings.Contains(call.Text, "security update") != (len(one.state.Security) > 0) {
					t.Errorf("%s: a call must speak of security updates only if it knows some: %s", name, call.Text)
				}
			}
			if len(o.NotEnabled) != 1 || (len(o.Unknown) == 1) != one.down || len(o.Behind) != one.state.Updates || o.NextAt == "" {
				t.Errorf("%s: %+v", name, o)
			}
		})
	}
}
