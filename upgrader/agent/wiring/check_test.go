package wiring_test

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/theseusd/theseus/model"
)

func TestCheck_Findings(t *testing.T) {
	inspected := func(severity model.Severity, ignore ...string) func(*member) {
		return func(m *member) {
			m.inspection.Findings = []model.Finding{{Name: "unit", Severity: severity, What: "odd unit"}}
			m.options.Ignore = ignore
		}
	}
	for name, c := range map[string]struct {
		prepare func(*member)
		want    string
	}{
		"check fails":           {func(m *member) { m.fails["check"] = 1 }, "db: check failed"},
		"backup fails":          {func(m *member) { m.fails["backup"] = 1 }, "db: backup failed; fix the cause, or start with --no-backup"},
		"install fails":         {func(m *member) { m.errs["Install"] = errors.New("disk full") }, "disk full"},
		"drift":                 {func(m *member) { m.drift = []string{"a changed", "b changed"} }, "db: a changed; b changed"},
		"drift unknown":         {func(m *member) { m.errs["Drift"] = errors.New("no helper") }, "db: no helper"},
		"inspection fails":      {func(m *member) { m.errs["Inspect"] = errors.New("no helper") }, "db: no helper"},
		"lower version":         {func(m *member) { m.build.Version = "0.9.0" }, "0.9.0 is lower than 1.0.0"},
		"hard finding":          {inspected(model.Hard, "unit"), "db: odd unit"},
		"soft finding":          {inspected(model.Soft), "db: odd unit"},
		"accepted soft finding": {inspected(model.Soft, "unit"), ""},
		"advice":                {inspected(model.Advice), ""},
	} {
		run(t, name, 1, func(w *world) {
			c.prepare(w.host("n1"))
			w.roll()
			w.expectText("findings", strings.Join(w.upgrade().Member("n1").Findings, "\n"), c.want)
			expect(w, "stopped", w.hostsOf("stop") != "", c.want == "")
		})
	}
}

func TestCheck_HostWithoutService(t *testing.T) {
	inWorld(t, 2, func(w *world) {
		w.host("n1").released = true
		w.wait(2 * time.Second)
		w.stage()
		expect(w, "findings", len(w.host("n1").current.agent.Services.Try(w.t.Context(), w.upgrade()).Findings), 0)
		w.expectStory("n1", "")
	})
}

func TestCheck_AlreadyUpgraded(t *testing.T) {
	inWorld(t, 2, func(w *world) {
		w.host("n2").image, w.host("n2").installed = "new", []string{"new"}
		w.wait(4 * time.Second)
		w.roll()
		expect(w, "checks", w.hostsOf("check"), "n1")
		w.expectStops("n1")
		w.expectCompleted()
	})
}

func TestVerify_Unhealthy(t *testing.T) {
	inWorld(t, 1, func(w *world) {
		w.at("n1 [done]", func() { w.host("n1").sick = true })
		w.begin()
		w.until(func() bool { return w.upgrade().Phase == model.PhaseVerifying })
		w.wait(3 * time.Second)
		expect(w, "verified", w.upgrade().Member("n1").Verified, false)
		w.host("n1").sick = false
		w.finish()
		w.expectCompleted()
	})
}
