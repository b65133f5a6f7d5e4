package rollout

import (
	"testing"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
)

func TestNext_CatchUp(t *testing.T) {
	const back = "upgrade.back"
	excluded, failed, restarted := atStep(model.StepExcluded, "n3"), atStep(model.StepFailed, "n3"), rowBoot("n3", "earlier")
	sameBoot := func(c *scene) { c.u.Member("n3").Boot = c.s.Boot }
	for name, kind := range map[string]edit{"theseusd": asIs, "service": ofKV} {
		t.Run(name, func(t *testing.T) {
			checkCases(t, with(kind, areDone("n1", "n2"), inPhase(model.PhaseFinished), seenBy("n3"), sameBoot), decision, cases[string]{
				"excluded":                   {excluded, ""},
				"excluded and restarted":     {with(excluded, restarted), back},
				"excluded, after completion": {with(excluded, isCompleted), back},
				"another member lags":        {with(excluded, isCompleted, seenBy("n2")), ""},
				"failed":                     {failed, ""},
				"failed and restarted":       {with(failed, restarted, attempted("n3", Attempts-1)), back},
				"no attempts left":           {with(failed, restarted, attempted("n3", Attempts)), ""},
			})
		})
	}
}

func TestLeftOut_OnlyExcludedMember(t *testing.T) {
	checkCases(t, rowBoot("n3", "n3-boot1"), func(c *scene) bool { return LeftOut(c.u, c.s.Members["n3"]) }, cases[bool]{
		"excluded": {atStep(model.StepExcluded, "n3"), true},
		"failed":   {atStep(model.StepFailed, "n3"), false},
	})
}

func TestRecall_OnlyInIdleCluster(t *testing.T) {
	run := func(id string, kind edit, edits ...edit) *model.Upgrade {
		u := sceneOf(kind, isFinished, isCompleted, with(edits...)).u
		u.ID = id
		return u
	}
	lags, waits := atStep(model.StepExcluded, "n1"), atStep(model.StepWaiting, "n1")
	web := func(c *scene) { c.u.Archive.Service, c.u.Archive.Services[0].Name = "web", "web" }
	open := func(c *scene) { c.u.Completed = false }
	missed, patch := run("parked", ofKV, lags), run("", ofHosts)
	s := sceneOf(ofKV).s.reportingVersion("n1", "1.0.0")
	for name, c := range map[string]struct {
		current, release, parked *model.Upgrade
		want                     string
	}{
		"it lags":                      {nil, nil, missed, "parked"},
		"it waits":                     {nil, nil, run("parked", ofKV, waits), "parked"},
		"another host waits":           {nil, nil, run("parked", ofKV, atStep(model.StepWaiting, "n2")), ""},
		"a run is open":                {run("", ofHosts, open), nil, missed, ""},
		"the release is open":          {nil, run("", asIs, open), missed, ""},
		"a turn is open":               {run("", asIs, inTurn("n2", model.StepLeaving)), nil, missed, ""},
		"a turn is due":                {run("", asIs, atStep(model.StepWaiting, "n2")), nil, missed, ""},
		"a migration is due":           {run("", asIs, migrates(model.Contract)), nil, missed, ""},
		"superseded":                   {run("", ofKV), nil, missed, ""},
		"a restart supersedes nothing": {run("", ofKV, asRestart), nil, missed, "parked"},
		"nor does another service":     {run("", ofKV, web), nil, missed, "parked"},
		"theseusd goes first":          {patch, run("release", asIs, lags), missed, "release"},
		"theseusd waits":               {patch, run("release", asIs, waits), missed, "release"},
		"theseusd is current":          {patch, run("release", asIs), missed, "parked"},
	} {
		if got, _ := Recall(c.current, c.release, []model.Upgrade{*c.parked}, s).Body.(fsm.UpgradeMember); got.ID != c.want {
			t.Errorf("%s: recalls %q, want %q", name, got.ID, c.want)
		}
	}

	s.Estate.Level13 = true
	for want, other := range map[string]*model.Upgrade{"parked": run("other", ofKV, web, open), "": run("other", ofKV, open)} {
		s.Estate.Runs = []*model.Upgrade{run("own", asIs, open), other}
		if got, _ := Recall(s.Estate.Runs[0], nil, []model.Upgrade{*missed}, s).Body.(fsm.UpgradeMember); got.ID != want {
			t.Errorf("beside an open upgrade of %s, a separate one recalls %q, want %q", other.Archive.Service, got.ID, want)
		}
	}
}
