package rollout

import (
	"fmt"
	"testing"

	"github.com/theseusd/theseus/model"
)

func TestRows_NextRun(t *testing.T) {
	describe := func(rows []model.Progress) (text string) {
		for _, row := range rows {
			text += fmt.Sprintf("%s %d;", row.Step, row.Before)
		}
		return text
	}
	earlier := with(areDone("n1"), atStep(model.StepDone, "n2")) // n2 has lost the new version
	origin := func(m model.Member) (string, string) { return m.Version, m.Image }
	checkCases(t, earlier, func(c *scene) string { return describe(Rows(c.s.Members, origin, c.u, []string{"n3"}, "")) }, cases[string]{
		"theseusd": {asIs, "done 1;waiting 0;excluded 0;"},
	})
	checkCases(t, with(ofKV, earlier, released("n3")), func(c *scene) string { return describe(ServiceRows(c.u.Archive, c.s.Members, c.u, nil, "")) }, cases[string]{
		"service": {asIs, "done 1;waiting 0;"},
		"restart": {asRestart, "done 1;done 0;"},
	})
}

func TestServiceRows_NextRunKeepsDebianOrigin(t *testing.T) {
	c := sceneOf(ofKV, areDone("n1"))
	c.u.Members[0].FromDeb, c.s.Members["n1"].Services[0].DebVersion = "1.0.0-1", "1.1.0-1"
	if got := ServiceRows(c.u.Archive, c.s.Members, c.u, nil, "")[0].FromDeb; got != "1.0.0-1" {
		t.Errorf("a rollback would be shown as going to %s", got)
	}
}

// A host that was adopted again between two starts no longer has the tree that it ran before the first.
func TestServiceRows_NextRunRevertsToWhatHostRuns(t *testing.T) {
	for _, version := range []string{"1.0.0", "0.9.0"} {
		c := sceneOf(ofKV, atStep(model.StepReverted, "n1"))
		in := &c.s.Members["n1"].Services[0]
		in.Version, in.Image = version, "adopted again"
		row := ServiceRows(c.u.Archive, c.s.Members, c.u, nil, "")[0]
		if row.From != version || row.Image != in.Image {
			t.Errorf("a revert would go to %s in the tree %q, want %s in %q", row.From, row.Image, version, in.Image)
		}
	}
}
