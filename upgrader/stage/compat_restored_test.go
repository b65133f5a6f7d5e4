package stage

import (
	"strings"
	"testing"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/upgrader/rollout/sample"
)

// n3 was restored from a snapshot of its host, and runs 1.1.0, which the cluster rolled back.
func TestRefusals_MemberOnRolledBackBuild(t *testing.T) {
	old, restored := build{"1.0.0", sample.OldImage}, build{"1.1.0", sample.NewImage}
	for _, c := range []struct {
		version, image string
		step           model.Step // of n3 at the end of the upgrade to 1.1.0
		want           string
	}{
		{"1.0.1", "sha256:patch", model.StepReverted, ""},
		{"1.0.0", sample.OldImage, model.StepReverted, ""},
		{"1.1.1", "sha256:fixed", model.StepReverted, ""},
		{"1.0.0", "sha256:rebuilt", model.StepReverted, "n3: "},
		{"0.9.0", "sha256:older", model.StepReverted, "n3: "},
		{"1.0.1", "sha256:patch", model.StepDone, "n3: 1.1.0 → 1.0.1 is a downgrade"}, // unstaged, not rolled back
	} {
		p := clusterOf("1.0.0", old, old, restored)
		p.Past = []model.Upgrade{{Archive: sample.Rollout().Archive, Phase: model.PhaseFailed,
			Members: []model.Progress{{ID: "n3", Step: c.step, From: "1.0.0", Image: sample.OldImage}}}}
		got := strings.Join(Refusals(p, model.Archive{Version: c.version, Images: map[string]string{"linux/amd64": c.image}}), "\n")
		if (got == "") != (c.want == "") || !strings.Contains(got, c.want) {
			t.Errorf("%s (%s) after %s: %q, want %q", c.version, c.image, c.step, got, c.want)
		}
	}
}
