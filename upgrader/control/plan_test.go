package control

import (
	"strings"
	"testing"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/rollout/sample"
)

// Covers how the recorded upgrade affects a plan from 1.0.0 to 1.2.0 via 1.1.0.
func TestPlan_Prerequisites(t *testing.T) {
	data := model.Archive{Migrations: []model.Migration{{Name: "move", Phase: model.Migrate}}}
	for _, c := range []struct {
		what, to        string
		upgrade         *model.Upgrade
		hops, wantFirst string // wantFirst is a prefix of the only prerequisite, or "" for none
	}{
		{"nothing", "1.2.0", nil, "1.1.0 1.2.0", ""},
		{"the first hop is staged", "1.2.0", &model.Upgrade{Phase: model.PhaseStaged}, "1.1.0 1.2.0", ""},
		{"it is staged without a member", "1.2.0", &model.Upgrade{Phase: model.PhaseStaged, Options: model.Options{Exclude: []string{"3"}}}, "1.1.0 1.2.0", ""},
		{"another version is staged", "1.0.4", &model.Upgrade{Phase: model.PhaseStaged}, "1.0.4", "1.1.0 is staged, but is not the first hop of this plan: unstage it"},
		{"under way", "1.2.0", &model.Upgrade{Phase: model.PhaseRolling}, "1.1.0 1.2.0", "wait for the end of the upgrade to 1.1.0, which is in progress"},
		{"failed", "1.2.0", &model.Upgrade{Phase: model.PhaseFailed}, "1.1.0 1.2.0", "the upgrade to 1.1.0 failed: start it again"},
		{"not completed", "1.2.0", &model.Upgrade{Phase: model.PhaseFinished}, "1.2.0", "the upgrade to 1.1.0 is not completed"},
		{"not completed, with data to migrate", "1.2.0", &model.Upgrade{Phase: model.PhaseFinished, Archive: data}, "1.2.0", "the upgrade to 1.1.0 waits for the data: move has not run yet"},
		{"not completed, and no further", "1.1.0", &model.Upgrade{Phase: model.PhaseFinished}, "", "the upgrade to 1.1.0 is not completed"},
		{"completed", "1.2.0", &model.Upgrade{Phase: model.PhaseFinished, Completed: true}, "1.1.0 1.2.0", ""},
	} {
		p := ledger.Picture{Cluster: model.Cluster{Level: fsm.Level, Version: "1.0.0"}, Members: map[string]model.Member{"3": {ID: "3", Name: "n3", Version: "1.0.0"}}, Runs: sample.Runs(c.upgrade)}
		if c.upgrade != nil {
			c.upgrade.Archive.Version = "1.1.0"
		}
		plan, err := plannedOver(t, p, c.to, "1.1.0")
		var hops []string
		for _, h := range plan.Hops {
			hops = append(hops, h.To)
		}
		if got := strings.Join(hops, " "); err != nil || got != c.hops {
			t.Errorf("%s: hops %q, want %q, %v", c.what, got, c.hops, err)
		}
		if got := strings.Join(plan.First, "\n"); !strings.HasPrefix(got, c.wantFirst) || c.wantFirst == "" && got != "" {
			t.Errorf("%s: first %q, want %q", c.what, got, c.wantFirst)
		}
	}
}

func TestPlan_SourcesAndBackups(t *testing.T) {
	p := ledger.Picture{Cluster: model.Cluster{Level: fsm.Level, Version: "1.0.0"}, Runs: []*model.Upgrade{{Phase: model.PhaseStaged, Archive: model.Archive{
		Version: "3.4.0", Rules: &model.Rules{Lowest: "2.0.5", Skips: []string{"2.0"}}}}}}
	plan, err := plannedOver(t, p, "v3.4.2", "v2.0.1", "3.4.2")
	if err != nil || plan.To != "3.4.2" || len(plan.Hops) != 3 {
		t.Fatalf("%+v, %v", plan, err)
	}
	for i, want := range []model.Hop{
		{From: "1.0.0", To: "2.0.5", Rule: "major", Backup: true},
		{From: "2.0.5", To: "3.4.0", Rule: "exception", Known: "staged", Backup: true},
		{From: "3.4.0", To: "3.4.2", Rule: "patch", Known: "named"},
	} {
		want.Reason = plan.Hops[i].Reason
		if plan.Hops[i] != want {
			t.Errorf("hop %d: %+v, want %+v", i+1, plan.Hops[i], want)
		}
	}
}

func TestPlan_ListsMigrations(t *testing.T) {
	p := ledger.Picture{Cluster: model.Cluster{Level: fsm.Level, Version: "1.0.0"}, Runs: []*model.Upgrade{{Phase: model.PhaseStaged, Archive: model.Archive{Version: "1.1.0",
		Migrations: []model.Migration{{Name: "widen", Phase: model.Expand}, {Name: "move", Phase: model.Migrate}, {Name: "tell", Phase: model.Task}}}}}}
	plan, err := plannedOver(t, p, "1.2.0", "1.2.0")
	if err != nil || len(plan.Hops) != 2 {
		t.Fatalf("%+v, %v", plan, err)
	}
	if !strings.HasSuffix(plan.Hops[0].Reason, "; its package migrates data: widen, move") || strings.Contains(plan.Hops[1].Reason, "migrates") {
		t.Errorf("%+v", plan.Hops)
	}
}

func plannedOver(t *testing.T, p ledger.Picture, to string, known ...string) (model.Plan, error) {
	t.Helper()
	releases, err := readReleases(known)
	if err != nil {
		t.Fatal(err)
	}
	return planHops(p, p.Default(), to, releases)
}

func TestPlan_FollowsPackagesVersionRules(t *testing.T) {
	for _, c := range []struct{ from, to, known, hops string }{
		{"3.3.4", "3.6.0", "3.4.1,3.5.2,3.6.0", "3.4.1 3.5.2 3.6.0"},
		{"3.3.4", "3.6.0", "3.4.1,3.5.2,3.6.0 skips 3.3 3.4", "3.6.0"},
		{"3.2.1", "3.6.0", "3.3.4,3.6.0 from 2.9.5 skips 3.3", "3.3.4 3.6.0"},
		{"1.0.0", "1.1.0", "1.0.4,1.0.9,1.1.0 from 1.0.7", "1.0.9 1.1.0"},
		{"1.0.0", "1.1.0", "1.0.4,1.1.0 from 1.0.7", "1.0.7 1.1.0"},
	} {
		plan, err := plannedOver(t, ledger.Picture{Cluster: model.Cluster{Version: c.from}}, c.to, strings.Split(c.known, ",")...)
		var hops []string
		for _, h := range plan.Hops {
			hops = append(hops, h.To)
		}
		if got := strings.Join(hops, " "); err != nil || got != c.hops {
			t.Errorf("%s to %s over %s: %s, %v", c.from, c.to, c.known, got, err)
		}
	}
	for _, text := range []string{"", "1.0", "1.0.0 from", "1.0.0 from 1", "1.0.0 skips", "1.0.0 skips 1", "1.0.0 skips 1.2.3", "1.0.0 skips 1.2 x", "1.0.0 and 2"} {
		if _, err := readReleases([]string{text}); model.KindOf(err) != model.Malformed {
			t.Errorf("%q: got %v, want Malformed", text, err)
		}
	}
}

func TestPlan_FailedBuild(t *testing.T) {
	p := ledger.Picture{Cluster: model.Cluster{Level: fsm.Level, Version: "1.0.0", Failed: map[string]string{"ab": "it died three times"}},
		Runs: []*model.Upgrade{{Phase: model.PhaseStaged, Archive: model.Archive{Version: "1.1.0", Digest: "ab"}}}}
	plan, err := plannedOver(t, p, "1.1.0")
	if err != nil || len(plan.First) != 1 || !strings.Contains(plan.First[0], "this build failed before (it died three times): ") {
		t.Errorf("%+v, %v", plan, err)
	}
	p.Default().Phase = model.PhaseFailed
	if plan, err = plannedOver(t, p, "1.1.0"); err != nil || len(plan.First) != 1 || !strings.Contains(plan.First[0], "`theseus system upgrade start --force`") {
		t.Errorf("%+v, %v", plan, err)
	}
}
