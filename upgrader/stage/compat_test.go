package stage

import (
	"strings"
	"testing"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/rollout/sample"
)

// build is the version and image that a member runs.
type build struct{ version, image string }

func clusterOf(version string, all ...build) ledger.Picture {
	p := ledger.Picture{Cluster: model.Cluster{Version: version}, Members: map[string]model.Member{}}
	for i, r := range all {
		id := []string{"n1", "n2", "n3"}[i]
		p.Members[id] = model.Member{ID: id, Name: id, Version: r.version, Image: r.image, Platform: "linux/amd64"}
	}
	return p
}

// For a member on another build of the same version, only the package that the others run is accepted.
func TestRefusals_SameVersion(t *testing.T) {
	official, other, before := build{"1.1.0", sample.NewImage}, build{"1.1.0", "sha256:other"}, build{"1.0.0", sample.OldImage}
	for _, c := range []struct {
		what    string
		p       ledger.Picture
		brought bool // the last upgrade installed this package
		want    string
	}{
		{"one was replaced", clusterOf("1.1.0", official, official, other), false, ""},
		{"one of two was replaced", clusterOf("1.1.0", official, other), false, ""},
		{"most were replaced after an upgrade", clusterOf("1.1.0", official, other, other), true, ""},
		{"one is ahead on another build", clusterOf("1.0.0", before, before, other), false, ""},
		{"a rebuilt package", clusterOf("1.1.0", other, other, other), false, "same version from another build"},
		{"one tries a rebuilt package", clusterOf("1.1.0", other, other, official), false, "same version from another build"},
		{"none was replaced", clusterOf("1.1.0", official, official, official), true, "every member runs this build"},
		{"one is ahead by two versions", clusterOf("0.9.0", before, before, other), false, "same version from another build"},
		{"one runs it, two versions ahead", clusterOf("0.9.0", before, before, official), false, "n3: it runs this build already, but"},
		{"one is above it", clusterOf("1.1.0", official, official, build{"1.1.7", "sha256:later"}), true, "n3: 1.1.7"},
	} {
		a := sample.Rollout().Archive
		if c.brought {
			c.p.Release = &model.Upgrade{Archive: a, Phase: model.PhaseFinished, Completed: true}
		}
		if got := strings.Join(Refusals(c.p, a), "\n"); (got == "") != (c.want == "") || !strings.Contains(got, c.want) {
			t.Errorf("%s: %q, want %q", c.what, got, c.want)
		}
	}
}

// Neither a manual upgrade of a member nor a false version label bypasses the version rules.
func TestVersionRules_CannotBeBypassed(t *testing.T) {
	for _, row := range []struct {
		what, cluster, runs, image, label, lowest, want string
	}{
		{"a label on the image that runs", "1.0.0", "1.0.0", sample.NewImage, "9.9.9", "", "which is version 1.0.0, not 9.9.9"},
		{"ahead by what the table allows", "1.0.0", "1.1.0", sample.NewImage, "1.1.0", "", ""},
		{"all are ahead by two minor versions", "1.0.0", "1.2.0", sample.NewImage, "1.2.0", "", ""}, // only old data lets a member start so
		{"ahead past a barrier", "1.0.0", "1.1.0", sample.NewImage, "1.1.0", "1.0.5", "1.0.5"},
		{"ahead, and the label is below the cluster", "1.2.0", "1.1.0", sample.NewImage, "1.1.0", "", "1.2.0"},
		{"member and cluster already upgraded", "1.1.0", "1.1.0", sample.NewImage, "1.1.0", "", "already"},
		{"not upgraded yet", "1.0.0", "1.0.0", sample.OldImage, "1.1.0", "", ""},
	} {
		p := ledger.Picture{Cluster: model.Cluster{Version: row.cluster},
			Members: map[string]model.Member{"n1": {ID: "n1", Name: "n1", Version: row.runs, Image: row.image, Platform: "linux/amd64"}}}
		a := model.Archive{Version: row.label, Images: map[string]string{"linux/amd64": sample.NewImage}, Rules: &model.Rules{Lowest: row.lowest}}
		got := strings.Join(Refusals(p, a), "\n")
		if (got == "") != (row.want == "") || !strings.Contains(got, row.want) {
			t.Errorf("%s: %q, want %q", row.what, got, row.want)
		}
	}
}
