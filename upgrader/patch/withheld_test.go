package patch

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/patch"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/patch/turn"
)

// Packages has only n2 know some packages. n3 does not answer.
func (c *cluster) Packages(_ context.Context, _ map[string]model.Member, name string) map[string]turn.PackageAnswer {
	installed := map[string]turn.PackageAnswer{"db": {Source: "dbs", Pending: []string{"1:2-1"}}, "bd": {Nearest: "db"},
		"new": {Source: "new", New: true}, "lvm2": {Source: "lvm2", Versions: map[string]string{"2:1.02-1": "2.03-1"}},
		"linux": {Source: "linux", Kernels: []string{"linux-aws"}, Pending: []string{"6.8.0-1010.10"}, Tools: []string{"6.8.0-35.35"}}}
	return map[string]turn.PackageAnswer{"1": {}, "2": installed[name]}
}

func (c *cluster) withhold(name, version, reason string) (warning string, err error) {
	r, err := c.Withhold(c.t.Context(), model.WithholdRequest{Package: name, Version: version, Reason: reason}, "ann")
	return r.Warning, err
}

func (c *cluster) wantWithheld(want string) {
	c.t.Helper()
	if all, err := c.Withheld(); err != nil || fmt.Sprint(all) != want {
		c.t.Errorf("withheld: %v (%v), want %s", all, err, want)
	}
}

func TestWithhold_BadInput(t *testing.T) {
	inCluster(t, fsm.Level, func(c *cluster) {
		for q, want := range map[[3]string]string{
			{"", "", "x"}: "not the name", {"db*", "", "x"}: "not the name", {"db:amd64", "", "x"}: "not the name", {"-o", "", "x"}: "not the name",
			{"db", "v2", "x"}: "not a version", {"db", "2.*", "x"}: "not a version", {"db", "2\n", "x"}: "not a version",
			{"db", "", " "}: "reason", {"db", "", "a\nb"}: "reason", {"db", "", strings.Repeat("x", 201)}: "reason",
		} {
			_, err := c.withhold(q[0], q[1], q[2])
			c.refused(err, model.Malformed, want)
		}
		_, err := c.withhold("bd", "", "x")
		c.refused(err, model.NotFound, "no host has the package bd (no answer from n3) (did you mean db?)")
		c.wantWithheld("[]")
	})
}

func TestAllow_LeavesOpenPatch(t *testing.T) {
	inCluster(t, fsm.Level, func(c *cluster) {
		c.ok(c.tryStart(t.Context(), model.HostRun{Patch: true}, nil, "ann"))
		for _, version := range []string{"2-1", "3", "2-1"} {
			warning, err := c.withhold("db", version, "bad")
			if err != nil || strings.Contains(warning, "pending: 1:2-1") != (version == "3") {
				t.Errorf("version %s: %q, %v", version, warning, err)
			}
		}
		c.wantWithheld("[db=2-1 db=3]")
		c.ok(c.Allow(t.Context(), model.PackageVersion{Package: "db", Version: "3"}))
		c.wantWithheld("[db=2-1]")
		c.ok(c.Allow(t.Context(), model.PackageVersion{Package: "db"}))
		c.refused(c.Allow(t.Context(), model.PackageVersion{Package: "db"}), model.NotFound, "no entry for db")
		if kept := c.picture().Default().Withheld; fmt.Sprint(kept) != "[db=2-1 db=3]" || kept[0].Source != "dbs" {
			t.Errorf("the patch leaves out %#v", kept)
		}
	})
}

func TestWithhold_KernelHeaders(t *testing.T) {
	inCluster(t, fsm.Level, func(c *cluster) {
		for version, want := range map[string]string{
			"6.8.0-1010.10": "",
			"6.8.0-35.35":   "linux=6.8.0-35.35 withholds only headers or tools, and no kernel; pending kernels: 6.8.0-1010.10",
			"6.8.0-36.36":   "no host is known to have linux=6.8.0-36.36 pending, so check the version; pending: 6.8.0-1010.10",
		} {
			if warning, err := c.withhold("linux", version, "bad"); err != nil || warning != want {
				t.Errorf("version %s: %q, %v", version, warning, err)
			}
		}
	})
}

func TestWithhold_Limit(t *testing.T) {
	inCluster(t, fsm.Level, func(c *cluster) {
		for i := range patch.OperatorLimit + 1 {
			_, err := c.withhold("db", fmt.Sprint(i%patch.OperatorLimit), "bad") // the last replaces the first
			c.ok(err)
		}
		_, err := c.withhold("db", "", "bad")
		c.refused(err, model.Refused, "at most 256")
	})
}

func TestAllow_NamesOfAnAdvisory(t *testing.T) {
	inCluster(t, fsm.Level, func(c *cluster) {
		for _, one := range []model.PackageVersion{
			{Package: "linux-image-amd64", Version: "6.1-1", Source: "linux-signed-amd64"}, // as release 1.5 stores it
			{Package: "linux-libc-dev", Version: "6.1-1", Source: "linux"},
			{Package: "linux", Source: "linux"},
			{Package: "dmsetup", Version: "2:1.02-1", Source: "lvm2"},
			{Package: "libdb", Version: "2-1+b1", Source: "dbs"},
		} {
			c.must(fsm.OpWithhold, model.Withheld{PackageVersion: one})
		}
		allow := func(name, version string) error {
			return c.Allow(t.Context(), model.PackageVersion{Package: name, Version: version})
		}
		c.refused(allow("lniux", ""), model.NotFound, "did you mean linux?")
		c.refused(allow("db", "2-2"), model.NotFound, "did you mean libdb=2-1+b1?")
		c.ok(allow("linux", "6.1-1"))
		c.ok(allow("lvm2", "2.03-1"))
		c.ok(allow("db", "2-1"))
		c.wantWithheld("[linux]")
	})
}
