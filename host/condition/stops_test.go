package condition

import (
	"os"
	"strings"
	"testing"

	"github.com/theseusd/theseus/internal/os/unit"
	"github.com/theseusd/theseus/internal/testrig/fakehost"
)

func TestLosses_Successors(t *testing.T) {
	type units = map[string]unit.Summary
	const stopped = "stopped: a.service no longer runs"
	same := unit.Summary{Duty: unit.Always, Well: true, Active: true, Command: "a"}
	ports := map[string]string{"80/tcp": "a.service"}
	before := Condition{Units: units{"a.service": same}, UnitFiles: []string{"a.service"}, Ports: ports}
	for name, c := range map[string]struct {
		now  Condition
		want string
	}{
		"renamed":          {Condition{Units: units{"b.service": same}, Ports: ports}, ""},
		"retired":          {Condition{Ports: ports}, "warning: a.service was removed"},
		"still enabled":    {Condition{UnitFiles: before.UnitFiles, Ports: ports}, stopped},
		"port closed":      {Condition{}, stopped},
		"successor failed": {Condition{Units: units{"b.service": {Duty: unit.Always, Failed: true}}, Ports: ports}, stopped},
	} {
		if got := describe(c.now.lostUnits(before)); got != c.want {
			t.Errorf("%s: %q, want %q", name, got, c.want)
		}
	}
}

func TestEnabledUnits(t *testing.T) {
	fakehost.Run(t, func(h *fakehost.Host) {
		const etc, lib = "/etc/systemd/system/", "/lib/systemd/system/"
		h.Files(etc+"multi-user.target.wants/", lib+"enabled.service", lib+"masked.service", lib+"disabled.service")
		for _, name := range []string{"enabled.service", "masked.service", "removed.service"} {
			h.Check(os.Symlink(lib+name, etc+"multi-user.target.wants/"+name))
		}
		h.Check(os.Symlink(os.DevNull, etc+"masked.service"))
		fakehost.Equal(h, strings.Join(enabledUnits(), " "), "enabled.service")
	})
}
