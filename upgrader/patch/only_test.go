package patch

import (
	"testing"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
)

func TestStart_Only(t *testing.T) {
	only := func(names ...string) model.HostRun { return model.HostRun{Patch: true, Packages: names} }
	inCluster(t, fsm.Level, func(c *cluster) {
		for _, name := range []string{"", "db*", "-o", "db=2", "db db"} {
			c.refused(c.tryStart(t.Context(), only("db", name), nil, "ann"), model.Malformed, "not the name")
		}
		c.refused(c.tryStart(t.Context(), only("db", "bd"), nil, "ann"), model.Refused, "no host has the package bd")
		c.refused(c.tryStart(t.Context(), only("new"), nil, "ann"), model.Refused, "no host has the package new yet")
		c.refused(c.tryStart(t.Context(), only(make([]string, maxOnly+1)...), nil, "ann"), model.Malformed, "at most 64")
		offline, security := only("db"), only("db")
		offline.Offline, security.Security = true, true
		c.refused(c.tryStart(t.Context(), offline, nil, "ann"), model.Malformed, "package of debs")
		c.refused(c.tryStart(t.Context(), security, nil, "ann"), model.Malformed, "leave one out")
		c.ok(c.tryStart(t.Context(), only("db"), nil, "ann"))
	})
}
