package patch

import (
	"fmt"
	"testing"
	"time"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
)

func TestSetSchedule_OpenRunFollows(t *testing.T) {
	for want, change := range map[string]func(*model.PatchSchedule){
		"Wed 02:00-05:00 UTC 144h if-needed, 3 hosts, stop=false": func(s *model.PatchSchedule) { s.Window = "Wed 02:00-05:00 UTC" },
		"Tue 02:00-05:00 UTC 144h if-needed, 2 hosts, stop=false": func(s *model.PatchSchedule) { s.Options.Exclude = []string{"n3"} },
		"Tue 02:00-05:00 UTC 200h if-needed, 3 hosts, stop=false": func(s *model.PatchSchedule) { s.Options.Bake = "200h" },
		"Tue 02:00-05:00 UTC 144h never, 3 hosts, stop=false":     func(s *model.PatchSchedule) { s.NoReboot = true },
		"Tue 02:00-05:00 UTC 144h if-needed, 3 hosts, stop=true":  func(s *model.PatchSchedule) { s.Options.First = "n2" },
	} {
		inCluster(t, fsm.Level, func(c *cluster) {
			c.ok(c.SetSchedule(t.Context(), staged, "eve"))
			c.poll(1, 3)
			changed := staged
			changed.Options = new(*staged.Options)
			change(&changed)
			c.ok(c.SetSchedule(t.Context(), changed, "eve"))
			up := c.picture().Default()
			got := fmt.Sprintf("%s %s %s, %d hosts, stop=%t",
				up.Options.Window, up.Options.More[model.OptionBake], up.Archive.Hosts.Reboot, len(up.Members), up.Stop)
			if got != want {
				t.Errorf("got %s, want %s", got, want)
			}
			if again, err := amendment(c.picture(), up, changed); err != nil || !up.Stop && again.Changes(up) {
				t.Errorf("the run is changed again: %+v, %v", again, err)
			}
		})
	}
}

func TestSetSchedule_Unchanged(t *testing.T) {
	inCluster(t, fsm.Level, func(c *cluster) {
		c.ok(c.SetSchedule(t.Context(), staged, "eve"))
		c.poll(1, 3)
		c.ok(c.SetSchedule(t.Context(), staged, "ansible"))
		if status, err := c.NamedSchedule(""); err != nil || status.By != "eve" {
			t.Errorf("got %+v, %v", status, err)
		}
		up := c.picture().Default()
		if got, err := amendment(c.picture(), up, staged); err != nil || got.Changes(up) {
			t.Errorf("the run is changed: %+v, %v", got, err)
		}
	})
}

func TestBakesBeyond(t *testing.T) {
	up := &model.Upgrade{Phase: model.PhaseRolling, Bake: &model.Bake{Passed: time.Hour},
		Members: []model.Progress{{ID: "2", Step: model.StepWaiting}},
		Options: model.Options{First: []string{"1"}, More: map[string]string{model.OptionBake: "3h"}}}
	for rest, want := range map[time.Duration]bool{time.Hour: true, 3 * time.Hour: false} {
		if got := bakesBeyond(up, rest); got != want {
			t.Errorf("with %s of the window left: %t", rest, got)
		}
	}
}
