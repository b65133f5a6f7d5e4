package report

import (
	"strings"
	"testing"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/upgrader/report/view"
)

func TestPastView_SaysWhatHappened(t *testing.T) {
	halted := func(up *model.Upgrade, o model.Outage) {
		o.Halted = true
		up.Outage = &o
		up.Back = model.BackFailed
		up.Asked = ""
	}
	for name, c := range map[string]struct {
		arrange     func(*model.Upgrade)
		says, lacks string
	}{
		"on request": {func(*model.Upgrade) {}, "db was rolled back, as alice asked.", "Cause"},
		"after a failed migration": {func(up *model.Upgrade) {
			up.Result = &model.RunResult{Migration: &model.FailedMigration{Name: "fill", Job: "j", Error: "no such table"}}
		}, "Cause: the migration fill failed: no such table", "has failed."},
		"after a failed undo": {func(up *model.Upgrade) {
			up.Result = &model.RunResult{Cause: "fill has failed: disk full; then its undo failed",
				Migration: &model.FailedMigration{Name: "fill", Job: "j", Error: "its undo failed"}}
		}, "Cause: fill has failed: disk full; then its undo failed", "Cause: the migration"},
		"after a failure": {func(up *model.Upgrade) { up.Result = &model.RunResult{Cause: "n2 died"} }, "Cause: n2 died", "has failed."},
		"after an offline migration": {func(up *model.Upgrade) {
			halted(up, model.Outage{Stage: model.OutageTrying, Begun: []model.Conversion{{}}})
		}, "its migration is not undone", "rollback"},
		"before an offline migration": {func(up *model.Upgrade) { halted(up, model.Outage{Stage: model.OutageBackingUp}) },
			"The upgrade of db to 2 has failed.", "rollback"},
		"after a failed backup": {func(up *model.Upgrade) {
			up.Outage = &model.Outage{Stage: model.OutageReturned}
			up.Transcript = []string{"2026-01-02T03:04:05Z the outage goes back"}
			up.Events = []model.LineEvent{{Kind: model.LineMigration}}
		}, "was rolled back", "migrations had begun"},
	} {
		p := rolledBack()
		up := *p.Default()
		p.Runs = nil
		c.arrange(&up)
		text := view.Summarize(PastView(p, up)).Text()
		if !strings.Contains(text, c.says) || strings.Contains(text, c.lacks) {
			t.Errorf("%s: want %q, and not %q, in:\n%s", name, c.says, c.lacks, text)
		}
	}
}
