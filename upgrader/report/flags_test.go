package report

import (
	"strings"
	"testing"
	"time"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/upgrader/rollout"
)

func TestFlagsOf(t *testing.T) {
	for want, o := range map[string]model.Options{
		"": {Deadline: rollout.DefaultDeadline, Probation: rollout.DefaultProbation, Soak: time.Hour},
		`--deadline 5m --exclude n1 --hold --ignore disk,quorum --probation 0s --window "Sun 02:00-05:00"`: {
			Deadline: 5 * time.Minute, Exclude: []string{"1"}, Hold: true, Ignore: []string{"disk", "quorum"}, Window: "Sun 02:00-05:00"},
	} {
		if got := strings.Join(flagsOf(o, map[string]model.Member{"1": {Name: "n1"}}), " "); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
