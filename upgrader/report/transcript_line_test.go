package report

import (
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/theseusd/theseus/model"
)

// sampleLines has two runs. The second has an election between two hand-overs, and is rolled back.
var sampleLines = []string{
	"01 staged 1.1.0 (sha256:ab) by admin: 3 members attested their own copies",
	"02 started by admin: 1.0.0 -> 1.1.0, 1h a member, probation 10s",
	"03 n1: passed its trial run, commands replayed: 1",
	"04 rolling",
	"05 n1: claimed",
	"06 n1: failed: not back within 1h",
	"07 failed: n1: not back within 1h",
	"08 started again by admin: 1.0.0 -> 1.1.0, 1h a member, probation 10s",
	"09 rolling",
	"10 n2: its turn, attempt 1",
	"11 n2: leaving, back within 1h",
	"12 n2: back on 1.0.0, waits for its turn",
	"13 n2: done",
	"14 n3: handed leadership to n2 in 15ms",
	"15 n3: done",
	"16 n1: handed leadership to n3 in 1.2s",
	"17 move: done, 20 items",
	"18 n2: wrote and read",
	"19 rolling back to 1.0.0, asked by admin",
	"20 n2: its turn to be reverted",
	"21 rolled back to 1.0.0, as admin requested",
	"22 waits: for nobody",
}

func TestRead_ParsesTranscriptLines(t *testing.T) {
	want := []string{ // kind, member, phase, step, leader
		"phase||staged||", "phase||checking||", "note|n1|checking||", "phase||rolling||", "step|n1|rolling|claimed|", "step|n1|rolling|failed|", "phase||failed||",
		"phase||checking||n3", "phase||rolling||n3", "note|n2|rolling||n3", "step|n2|rolling|leaving|n3", "step|n2|rolling|waiting|n3", "step|n2|rolling|done|n3",
		"hand-over|n3|rolling||n2", "step|n3|rolling|done|", "hand-over|n1|rolling||n3", "migration||rolling||n3", "note|n2|rolling|done|n3",
		"phase||reverting||n3", "step|n2|reverting|reverting|n3", "phase||failed||n3", "note||failed||n3",
	}
	up := &model.Upgrade{Transcript: sampleLines, Archive: model.Archive{Migrations: []model.Migration{{Name: "move"}}}}
	var got []string
	for i, l := range ReadTranscript(up, []string{"n1", "n2"}) {
		got = append(got, strings.Join([]string{string(l.Kind), l.Member, string(l.Phase), string(l.Step), l.Leader}, "|"))
		if l.At+" "+l.Text != sampleLines[i] {
			t.Errorf("%q has become %+v", sampleLines[i], l)
		}
		if (l.Took != "") != (l.Kind == KindHandOver) {
			t.Errorf("%q took %q", sampleLines[i], l.Took)
		}
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Error(diff)
	}
}

func TestStepDurations_ReadFromTranscript(t *testing.T) {
	up := &model.Upgrade{Transcript: []string{
		"2026-12-01T08:00:00Z staged 1.1.0 (sha256:ab) by admin: all have it",
		"2026-12-01T09:00:00Z started by admin: 1.0.0 -> 1.1.0",
		"2026-12-01T09:00:03Z rolling",
		"2026-12-01T09:00:10Z paused by admin",
		"2026-12-01T10:00:00Z verifying",
		"2026-12-01T10:00:00.2Z finished: every member runs 1.1.0",
		"2026-12-01T11:00:00Z rolling back to 1.0.0, asked by admin",
		"2026-12-01T11:00:20Z rolled back to 1.0.0, as admin requested",
	}}
	want := map[model.Phase]time.Duration{model.PhaseChecking: 3 * time.Second, model.PhaseVerifying: 200 * time.Millisecond}
	if diff := cmp.Diff(want, PhaseTimes(ReadTranscript(up, nil))); diff != "" {
		t.Error(diff)
	}
}
