package wiring_test

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/theseusd/theseus/host"
	"github.com/theseusd/theseus/model"
)

func TestFindings(t *testing.T) {
	release := func(m *member) {
		m.released = true
		m.wait(2 * time.Second)
	}
	for name, c := range map[string]struct {
		change     func(w *world, n2 *member)
		want, text string // want lists each finding's severity, name and member; text is part of the last finding
	}{
		"ready":     {func(*world, *member) {}, "", ""},
		"unhealthy": {func(_ *world, m *member) { m.sick = true }, "soft unhealthy n2", "db is not healthy: refused"},
		"hangs":     {func(_ *world, m *member) { m.hangs = true }, "soft unhealthy n2", "its probes did not end within 25s"},
		"silent":    {func(_ *world, m *member) { m.silent = true }, "hard unreachable n2", "--exclude n2"},
		"awaited":   {func(w *world, m *member) { m.silent, w.options.Await = true, time.Hour }, "", ""},
		"excluded":  {func(w *world, m *member) { m.silent, w.options.Exclude = true, []string{"n2"} }, "", ""},
		"excluded without safe-to-stop": {func(w *world, _ *member) {
			w.options.Exclude = []string{"n2"}
			w.without("safe-to-stop")
		}, "soft quorum n2", "it is left out"},
		"drift":         {func(_ *world, m *member) { m.drift = []string{"a changed"} }, "hard drift n2", "db: a changed"},
		"stale process": {func(_ *world, m *member) { m.alter = func(p *host.Probe) { p.Stale = "pid 7" } }, "", ""},
		"lower version": {func(w *world, _ *member) { w.build.Version, w.build.Rollback = "0.9.0", model.RollbackAlways }, "hard version n1, hard version n2, hard version n3", "is lower"},
		"needed":        {func(_ *world, m *member) { m.fails["safe-to-stop"] = always }, "soft safe-to-stop n2", "safe-to-stop failed"},
		"needed once":   {func(w *world, m *member) { m.fails["safe-to-stop"], w.threshold = 1, 2 }, "", ""},
		"needed for an unhealthy peer": {func(w *world, m *member) { m.fails["safe-to-stop"], w.host("n1").sick = always, true },
			"soft unhealthy n1", "refused"},
		"companions":       {func(_ *world, m *member) { m.inspection.Companions = []string{"a", "b"} }, "advice unit n2", "stop and start with db: a, b"},
		"inspection fails": {func(_ *world, m *member) { m.errs["Inspect"] = errors.New("no helper") }, "hard unit n2", "could not be inspected: no helper"},
		"two leaders":      {func(w *world, _ *member) { w.leaders = []string{"n3", "n1"} }, "hard leader", "more than one leader: n1, n3"},
		"no leader":        {func(w *world, _ *member) { w.leaders = nil }, "soft leader", "no instance of db"},
		"leader excluded":  {func(w *world, _ *member) { w.options.Exclude = []string{"n3"} }, "advice leader", "no instance of db"},
		"election": {func(w *world, m *member) {
			elected := time.Now().Add(1500 * time.Millisecond)
			w.leaders, m.alter = nil, func(p *host.Probe) { p.Leader = time.Now().After(elected) }
		}, "", ""},
		"no leader command":  {func(w *world, _ *member) { w.leaders = nil; w.without("leader") }, "", ""},
		"no hand-over":       {func(w *world, _ *member) { w.without("hand-over") }, "advice leader", "db leads on n3"},
		"point of no return": {func(w *world, _ *member) { w.build.Rollback = model.RollbackNever; w.without("backup") }, "advice rollback", "take a backup"},
		"other host":         {func(_ *world, m *member) { release(m) }, "", ""},
		"unadopted":          {func(_ *world, m *member) { release(m); m.present = "runs db.service" }, "soft unadopted n2", "its host runs db.service"},
		"adopted just now":   {func(_ *world, m *member) { release(m); m.released, m.present = false, "runs db.service" }, "soft unadopted n2", "has not reported that yet"},
		"unadopted, silent":  {func(_ *world, m *member) { release(m); m.silent = true }, "advice unadopted n2", "cannot determine"},
		"adopted nowhere":    {func(w *world, m *member) { release(m); release(w.host("n1")); release(w.host("n3")) }, "hard version", "no host has adopted db"},
	} {
		run(t, name, 3, func(w *world) {
			c.change(w, w.host("n2"))
			w.stage()
			for _, m := range w.members {
				m.installed = []string{"old", "new"}
			}
			var found []string
			var last string
			for _, f := range w.host("n1").current.agent.Executor.Findings(w.t.Context(), w.picture, w.picture.Default(), w.options) {
				found, last = append(found, strings.TrimSpace(fmt.Sprint(f.Severity, " ", f.Name, " ", f.Member))), f.String()
			}
			expect(w, "findings", strings.Join(found, ", "), c.want)
			w.expectText("finding", last, c.text)
		})
	}
}

func TestFindings_ListDependentUnits(t *testing.T) {
	inWorld(t, 3, func(w *world) {
		w.host("n1").inspection.Companions = []string{"exporter"}
		w.host("n3").inspection.Companions = []string{"exporter"}
		w.stage()
		expect(w, "lines", fmt.Sprint(w.host("n2").current.agent.Services.Companions(w.picture, w.picture.Default())), "[on n1, n3 these units stop and start with db: exporter]")
	})
}

func TestHostStop_RefusedIfUnsafeForService(t *testing.T) {
	for name, c := range map[string]struct {
		safeToStop bool
		change     func(*world)
		want       string
	}{
		"safe":           {true, func(w *world) { w.host("n1").sick = true }, ""},
		"not safe":       {true, func(w *world) { w.host("n2").fails["safe-to-stop"] = always }, "db cannot spare n2 now: safe-to-stop failed"},
		"own member off": {true, func(w *world) { w.host("n2").silent, w.host("n1").sick = true, true }, "not healthy on n1 (refused)"},
		"all healthy":    {false, func(*world) {}, ""},
		"peer unhealthy": {false, func(w *world) { w.host("n3").sick = true }, "db cannot spare n2 while it is not healthy on n3 (refused)"},
		"peer silent":    {false, func(w *world) { w.host("n3").silent = true }, "on n3 (its member does not answer)"},
		"both unhealthy": {false, func(w *world) { w.host("n2").sick, w.host("n3").sick = true, true }, ""},
	} {
		run(t, name, 3, func(w *world) {
			if !c.safeToStop {
				w.without("safe-to-stop")
				w.wait(4 * time.Second)
			}
			c.change(w)
			w.expectText("reasons", strings.Join(w.host("n1").current.agent.Services.Spared(w.t.Context(), w.picture, w.picture.Members["n2"]), "\n"), c.want)
		})
	}
}
