package report

import (
	"encoding/json"
	"regexp"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/report/view"
	"github.com/theseusd/theseus/upgrader/rollout/sample"
)

func TestStepsOf_LastRunOnly(t *testing.T) {
	up := sample.Rollout()
	up.Started = "2026-11-21T18:40:00Z"
	up.Transcript = []string{
		"2026-11-21T18:30:00Z n1: claimed", // from the previous run
		"2026-11-21T18:40:00Z started by admin: 1.0.0 -> 1.1.0",
		"2026-11-21T18:40:01Z n1: its turn, attempt 1",
		"2026-11-21T18:40:02Z n1: claimed",
		"2026-11-21T18:40:02.5Z n1: leaving, back within 1h",
		"2026-11-21T18:40:03Z n2: passed: the new binary starts",
		"2026-11-21T18:40:04Z n1: probation: runs 1.1.0",
	}
	want := map[string][]view.StepTime{"n1": {
		{Step: "claimed", Began: "2026-11-21T18:40:02Z", Ended: "2026-11-21T18:40:02.5Z", Took: "500ms"},
		{Step: "leaving", Began: "2026-11-21T18:40:02.5Z", Ended: "2026-11-21T18:40:04Z", Took: "1.5s"},
		{Step: "probation", Began: "2026-11-21T18:40:04Z"},
	}}
	if diff := cmp.Diff(want, stepsOf(up)); diff != "" {
		t.Error(diff)
	}
}

func TestHandOversOf_LastRunOnly(t *testing.T) {
	up := sample.Rollout()
	up.Started = "2026-11-21T18:40:00Z"
	up.Transcript = []string{"2026-11-21T18:30:00Z n3: handed leadership to n2 in 20ms", "2026-11-21T18:40:05Z n3: handed leadership to n1 in 15ms"}
	want := []view.HandOver{{From: "n3", To: "n1", At: "2026-11-21T18:40:05Z", Took: "15ms"}}
	if diff := cmp.Diff(want, handOversOf(up)); diff != "" {
		t.Error(diff)
	}
}

// Durations must be formatted, not given in nanoseconds.
func TestProfile_FormatsDurations(t *testing.T) {
	up := sample.Rollout()
	up.Options.Soak, up.Options.Stall = time.Hour, time.Hour
	up.Schedule = &model.Schedule{By: "admin", Options: up.Options}
	up.Impact = []model.Impact{{Member: "n1", Probes: model.Probes{Sent: 1, Out: time.Minute}, Series: []model.Moment{{Probes: model.Probes{Sent: 1, Stall: time.Minute}}}}}
	for _, shown := range []any{Profile(ledger.Picture{Runs: []*model.Upgrade{up}, Members: sample.Members()}, up), detailOf(*up, nil)} {
		raw, err := json.Marshal(shown)
		if err != nil {
			t.Fatal(err)
		}
		if found := regexp.MustCompile(`"[a-z-]+":\d{8,}`).FindAllString(string(raw), -1); found != nil {
			t.Errorf("these are in nanoseconds: %q", found)
		}
	}
}
