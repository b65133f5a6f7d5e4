package control

import (
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/report"
	"github.com/theseusd/theseus/upgrader/report/view"
	"github.com/theseusd/theseus/upgrader/rollout/sample"
)

// states returns upgrades in various states, with the actions that each allows.
func states() map[string]struct {
	up   *model.Upgrade
	want string
} {
	change := func(u *model.Upgrade, f func(*model.Upgrade)) *model.Upgrade { f(u); return u }
	finished := func(f func(*model.Upgrade)) *model.Upgrade {
		return change(sample.Done(sample.Rollout(), "n1", "n2", "n3"), func(u *model.Upgrade) {
			u.Phase, u.Options.Soak = model.PhaseFinished, time.Hour
			u.Since = time.Now().UTC().Format(time.RFC3339)
			f(u)
		})
	}
	staged := func(f func(*model.Upgrade)) *model.Upgrade {
		return change(sample.Rollout(), func(u *model.Upgrade) { u.Phase, u.Runs = model.PhaseStaged, 0; f(u) })
	}
	same := func(*model.Upgrade) {}
	return map[string]struct {
		up   *model.Upgrade
		want string
	}{
		"staged": {staged(same), "start unstage"},
		"scheduled": {staged(func(u *model.Upgrade) {
			u.Schedule = &model.Schedule{By: "admin", Options: model.Options{Window: "22:00-04:00"}}
		}), "start cancel unstage"},
		"rolling":   {sample.Turn(sample.Rollout(), "n1", model.StepLeaving), "pause rollback unstage"},
		"paused":    {change(sample.Rollout(), func(u *model.Upgrade) { u.Paused = &model.Pause{By: "admin"} }), "resume rollback unstage"},
		"to revert": {change(sample.Turn(sample.Rollout(), "n1", model.StepLeaving), func(u *model.Upgrade) { u.Rollback = "admin" }), "unstage"},
		"stopped":   {change(sample.Rollout(), func(u *model.Upgrade) { u.Stop = true }), ""},
		"reverting": {sample.Reverting("n1"), "pause unstage"},
		"soaking":   {finished(same), "complete rollback unstage"},
		"held":      {finished(func(u *model.Upgrade) { u.Options.Soak, u.Options.Hold = 0, true }), "complete rollback unstage"},
		"completed": {finished(func(u *model.Upgrade) { u.Completed = true }), "unstage"},
	}
}

func pictureOf(up *model.Upgrade) ledger.Picture {
	p := ledger.Picture{Runs: []*model.Upgrade{up}, Members: sample.Members(), Cluster: model.Cluster{Version: "1.0.0", Level: fsm.Level}}
	for _, row := range up.Members {
		if row.Step == model.StepDone {
			sample.OnNewImage(p.Members, row.ID, "boot2")
		}
	}
	return p
}

func TestActions_ByState(t *testing.T) {
	for name, c := range states() {
		var got []string
		for _, a := range actions(pictureOf(c.up), c.up, []string{"n1", "n2", "n3"}) {
			got = append(got, a.ID)
			if a.Effect == "" || a.Method == "" || !strings.HasPrefix(a.Path, "/api/v3/system/upgrade/") {
				t.Errorf("%s: %+v", name, a)
			}
		}
		if strings.Join(got, " ") != c.want {
			t.Errorf("%s: actions %q, want %q", name, strings.Join(got, " "), c.want)
		}
	}
	p := pictureOf(sample.Rollout())
	p.NoLeader = "n2 and n3 do not answer"
	if got := actions(p, p.Default(), nil); len(got) != 0 {
		t.Errorf("without a leader there are %+v", got)
	}
}

// Every command suggested to users is also offered as an action.
func TestActions_CoverAllChoices(t *testing.T) {
	command := regexp.MustCompile("^theseus system upgrade ([a-z]+)(?: --force)?(:|$)")
	for name, c := range states() {
		p := pictureOf(c.up)
		w := report.Waiting(p, p.Default())
		if w == nil {
			continue
		}
		all := actions(p, p.Default(), []string{"n1", "n2", "n3"})
		for _, choice := range w.Choices {
			if m := command.FindStringSubmatch(choice); m != nil && !slices.ContainsFunc(all, func(a view.Action) bool { return a.ID == m[1] }) {
				t.Errorf("%s: the choice %q has no action", name, choice)
			}
		}
	}
}

func TestActions_ForceAfterFailure(t *testing.T) {
	p := pictureOf(states()["staged"].up)
	p.Cluster.Failed = map[string]string{sample.NewImage: "it died"}
	got := actions(p, p.Default(), []string{"n1", "n2", "n3"})
	if len(got) == 0 || got[0].Command != "theseus system upgrade start --force" || got[0].Body == nil {
		t.Errorf("got %+v", got)
	}
}
