package rollout

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/rollout/sample"
)

// A scene is the input of a decision. It starts as an upgrade of theseusd in which n1, n2 and n3 wait, as the
// leader n1 sees it.
type scene struct {
	u *model.Upgrade
	s Observed
}

type edit func(*scene)

func with(edits ...edit) edit {
	return func(c *scene) {
		for _, e := range edits {
			e(c)
		}
	}
}

func sceneOf(edits ...edit) *scene {
	c := &scene{sample.Rollout(), observedWithVersions("n1").leading()}
	with(edits...)(c)
	return c
}

// cases holds, by name, a change to a scene and the expected answer.
type cases[T comparable] map[string]struct {
	edit edit
	want T
}

func checkCases[T comparable](t *testing.T, base edit, ask func(*scene) T, all cases[T]) {
	t.Helper()
	for name, c := range all {
		if got := ask(sceneOf(base, c.edit)); got != c.want {
			t.Errorf("%s:\n got %+v\nwant %+v", name, got, c.want)
		}
	}
}

// decision summarizes the result of Next.
func decision(c *scene) string { return summary(Next(c.u, c.s)) }

func summary(a Action) string {
	to := target(a)
	switch b := a.Body.(type) {
	case fsm.JobMigrate:
		to = fmt.Sprintf("%s holds=%t gentle=%t", b.Action, b.Holds, b.Gentle)
	case fsm.JobUndo:
		to = fmt.Sprintf("%s holds=%t gentle=%t", b.Action, b.Holds, b.Gentle)
	case fsm.TurnWave:
		to = strings.Join(b.Members, " ")
	}
	return strings.TrimSpace(string(a.Op) + string(a.Do) + " " + to)
}

// ofKV turns the scene into an upgrade of the service kv.
func ofKV(c *scene) {
	c.u, c.s = kvUpgrade(model.RollbackAlways, model.StepWaiting, model.StepWaiting, model.StepWaiting)
	sample.Passed(c.u)
}

// ofHosts turns the scene into a patch.
func ofHosts(c *scene) { c.u, c.s = hostPatch(), hostSurvey("ok ok ok") }

// andWeb adds a second service to ofKV. It runs on n1 only.
func andWeb(c *scene) {
	c.u.Archive.Services = append(c.u.Archive.Services, model.ServiceBuild{Name: "web", Image: "new", Rollback: model.RollbackAlways})
	c.u.Members = append(c.u.Members, model.Progress{ID: "n1", Service: "web", Step: model.StepWaiting, Image: "old", Checked: 1})
	m := c.s.Members["n1"]
	m.Services = append(m.Services, model.Instance{Service: "web", Image: "old", Healthy: true})
	c.s.Members["n1"] = m
}

func asIs(*scene)            {}
func asRestart(c *scene)     { c.u.Archive.Restart = true }
func isPaused(c *scene)      { c.u.Paused = &model.Pause{By: "admin"} }
func isHeld(c *scene)        { c.u.Options.Hold = true }
func isCompleted(c *scene)   { c.u.Completed = true }
func isOverdue(c *scene)     { c.s.Waited = 9 * time.Hour }
func isProved(c *scene)      { sample.Proved(c.u) }
func isPastPoint(c *scene)   { c.u.NoReturn = &model.NoReturn{At: "noon", Reason: "new format"} }
func inBackground(c *scene)  { c.u.Options.Mode = model.ModeBackground }
func outsideWindow(c *scene) { c.s.Open = false }
func noBackup(c *scene)      { c.u.Options.Backup = model.BackupNone }
func rollbackAsked(c *scene) { c.u.Rollback = "admin" }

func inPhase(p model.Phase) edit      { return func(c *scene) { c.u.Phase = p } }
func ruled(r model.RollbackRule) edit { return func(c *scene) { c.u.Archive.Services[0].Rollback = r } }
func commands(names ...string) edit {
	return func(c *scene) { c.u.Archive.Services[0].Commands = names }
}
func ignoring(name string) edit    { return func(c *scene) { c.u.Options.Ignore = []string{name} } }
func answering(ids ...string) edit { return func(c *scene) { c.s = c.s.withAnswers(ids...) } }
func unchecked(id string) edit     { return func(c *scene) { c.u.Member(id).Checked = 0 } }
func unhealthy(id string) edit     { return func(c *scene) { c.s.Members[id].Services[0].Healthy = false } }
func released(id string) edit {
	return func(c *scene) { c.s.Members[id] = model.Member{ID: id, Name: id} }
}
func rowBoot(id, boot string) edit { return func(c *scene) { c.u.Member(id).Boot = boot } }

func atStep(step model.Step, ids ...string) edit {
	return func(c *scene) { sample.At(c.u, step, ids...) }
}

func inTurn(id string, step model.Step) edit { return func(c *scene) { sample.Turn(c.u, id, step) } }

// seenBy makes a follower the observer.
func seenBy(id string) edit {
	return func(c *scene) { c.s.Me, c.s.Boot, c.s.Leading = id, c.s.Members[id].Boot, false }
}

// attempted gives a member n attempts in this run, after five in earlier runs.
func attempted(id string, n int) edit {
	return func(c *scene) { c.u.Member(id).Before, c.u.Member(id).Attempt = 5, 5+n }
}

func runsNew(ids ...string) edit {
	return func(c *scene) {
		for _, id := range ids {
			if services := c.s.Members[id].Services; len(services) > 0 {
				services[0].Image = "new"
			} else {
				sample.OnNewImage(c.s.Members, id, id+"-boot2")
			}
		}
	}
}

func areDone(ids ...string) edit {
	return with(runsNew(ids...), func(c *scene) { sample.Went(c.u, ids...) })
}

func areVerified(ids ...string) edit {
	return with(areDone(ids...), inPhase(model.PhaseVerifying), func(c *scene) {
		for _, id := range ids {
			c.u.Member(id).Verified = true
		}
	})
}

var (
	isChecking = inPhase(model.PhaseChecking)
	isFinished = with(areDone("n1", "n2", "n3"), inPhase(model.PhaseFinished))
)
