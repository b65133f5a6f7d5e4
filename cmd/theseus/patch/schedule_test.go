package patch

import (
	"strings"
	"testing"

	"github.com/theseusd/theseus/model"
)

func TestAfterBake(t *testing.T) {
	for bake, want := range map[string]string{"72h": "2027-02-09", "1h": "2027-01-12", "": ""} {
		schedule := model.PatchSchedule{Window: "2nd Tue 10:00-13:00", Options: &model.PatchOptions{Bake: bake}}
		got := afterBake(model.PatchScheduleStatus{PatchSchedule: schedule, Next: "2027-01-12T10:00:00Z"})
		if !strings.Contains(got, want) || want == "" && got != "" {
			t.Errorf("%q: got %q, want %q", bake, got, want)
		}
	}
}
