package simulation

import (
	"context"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/service"
	"github.com/theseusd/theseus/model/target"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/control"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/rollout"
)

// teams is an estate of three hosts with five services, each of which has a pipeline. cart names api as a companion.
type teams struct{ *estate }

// pipeline ships the releases of one service.
type pipeline struct {
	name    string
	index   int
	number  int                          // of its last package
	id      string                       // of that package's upgrade
	origins map[string]map[string]string // by upgrade and member, the image at the first start

	left    int       // releases that it has yet to make
	next    time.Time // of its next request
	returns bool      // it takes the present release back in its soak
	goesTo  string    // the version that it asks to return to after the present release, if any

	phase model.MigrationPhase // of the migration in its next package, if any
	unfit map[string]string    // by version, the migration that has left the data unfit for it
}

func inTeams(t *testing.T, seed int, story func(teams)) error {
	s := scenario{voters: 3, line: "1.0.", runs: []run{{kind: hostPatch}}}
	for _, name := range []string{"api", "blog", "cart", "docs", "mail"} {
		s.services = append(s.services, model.ServiceBuild{Name: name, Timeout: 5 * time.Second, Commands: []string{"drain", "undrain"}})
	}
	s.services[0].Commands = []string{"backup", "drain", "hand-over", "leader", "undrain"}
	w := newWorld(t, s, rand.New(rand.NewPCG(uint64(seed), 0)))
	w.budget = 1
	w.linked, w.overtaken = [2]string{"api", "cart"}, map[string]int{}
	for i, b := range w.builds(0) {
		w.pipelines = append(w.pipelines, &pipeline{name: b.Name, index: i, origins: map[string]map[string]string{},
			unfit: map[string]string{}})
		for _, m := range w.members {
			m.instances = append(m.instances, &instance{host: m, service: i, image: b.Image, installed: []string{b.Image}})
		}
	}
	for _, m := range w.members {
		m.installed = map[string]string{kernel: "1"}
		m.offered = maps.Clone(m.installed)
	}
	return w.playEstate(t, layout{clusters: []int{0, 0, 0}}, func(e *estate) {
		e.pass(10 * time.Second) // for the first reports
		story(teams{e})
	})
}

func (team *pipeline) noteOrigins(w *world, up *model.Upgrade) {
	team.origins[up.ID] = map[string]string{}
	for _, in := range w.instances(team.index) {
		team.origins[up.ID][in.host.id] = in.image
	}
}

func (e teams) team(name string) *pipeline {
	return e.pipelineOf(&model.Upgrade{Archive: model.Archive{Service: name}})
}

// stageNext records a team's next package as an upload would, and reports whether there was a place for it.
func (e teams) stageNext(team *pipeline, f flaw) bool {
	b := e.builds(team.number + 1)[team.index]
	a := model.Archive{Digest: b.Image, Version: b.Version, Service: b.Name, Services: []model.ServiceBuild{b}}
	if team.phase != "" {
		a.Migrations = []model.Migration{{Name: fmt.Sprint(team.phase, "-", b.Version), Phase: team.phase, Service: b.Name}}
	}
	if team.name == e.linked[1] {
		a.Rules = &model.Rules{Companions: map[string]string{e.linked[0]: ">= 1"}}
	}
	if slices.ContainsFunc(e.Namesakes(a), service.ContractsNext) {
		return false
	}
	if old := e.ByID(team.id); old != nil && service.Replaceable(old, e.Members, e.ServiceData) {
		e.must(fsm.OpUpgradeClear, fsm.UpgradeRef{ID: old.ID})
	}
	id, now := fmt.Sprint("upgrade", e.applied), ledger.Stamp()
	if e.apply(admin, fsm.New(fsm.OpStageAnnounce, fsm.StageAnnounce{Staging: model.Staging{ID: id, Archive: a}})) != nil {
		return false
	}
	up := model.Upgrade{ID: id, Archive: a, Phase: model.PhaseStaged, By: admin, Since: now, Staged: now,
		Members: rollout.ServiceRows(a, e.Members, nil, nil, now)}
	up.From = service.LowestVersion(up.Members)
	e.flaws[b.Image] = f
	e.must(fsm.OpStageCommit, fsm.StageCommit{ID: id, Upgrade: up})
	team.number++
	team.id = id
	return true
}

// send makes a request of a team, with the name of an upgrade or without one.
func (e teams) send(team *pipeline, name, verb, options string) bool {
	return e.ask(verb+" "+name, func(p *process) (err error) {
		ctx := context.WithValue(p.ctx, meantKey{}, team.name)
		if name != "" {
			ctx = target.With(ctx, name)
		}
		s := controls(p)
		s.Checker = checkedHosts(p).Checker
		switch verb {
		case "start":
			return s.Start(ctx, body(options), admin)
		case "unstage":
			_, err = s.Unstage(ctx, admin)
			return err
		case "complete":
			return s.Complete(ctx, nil, admin)
		case "return", "force-return":
			q := control.ReturnRequest{Version: options, Options: body("soak 30s"), DataFits: verb != "return", By: admin}
			id, err := s.Return(ctx, q)
			if err == nil && id != "" {
				team.id = id
			}
			return err
		case "pause":
			return s.Pause(ctx, admin)
		}
		return (*control.Service).Rollback(s, ctx, admin)
	})
}

func (e teams) long(team *pipeline) string { return fmt.Sprint(team.name, "@", e.line, team.number) }

// release stages and starts the next package of a service, and returns the ID of its upgrade.
func (e teams) release(name string, f flaw, options string) string {
	team := e.team(name)
	if !e.stageNext(team, f) || !e.send(team, e.long(team), "start", options) {
		e.fail("the release of %s was refused: %v", name, e.refusal)
	}
	return team.id
}

// reach waits for a phase of a run.
func (e teams) reach(id string, phase model.Phase) *model.Upgrade {
	e.until(string(phase), func() bool { return e.ByID(id) == nil || e.ByID(id).Phase == phase && e.ByID(id).Turn == nil })
	if e.ByID(id) == nil {
		e.fail("the run has left the record before it was %s", phase)
		return &model.Upgrade{}
	}
	return e.ByID(id)
}

func (e teams) wantVersion(name string, number int) {
	team := e.team(name)
	for _, in := range e.instances(team.index) {
		if want := e.builds(number)[team.index].Image; in.image != want {
			e.fail("%s runs %s, not %s", in.host.id, in.image, want)
		}
	}
}

// advance lets a pipeline take its next step, if one is due. It uses no other name than its own, and repeats what is refused.
func (e teams) advance(team *pipeline) {
	if e.leader == nil || time.Now().Before(team.next) {
		return
	}
	team.next = time.Now().Add(time.Second)
	up := e.ByID(team.id)
	switch {
	case up != nil && up.Phase == model.PhaseStaged:
		if !e.send(team, e.long(team), "start", "soak 30s onFailure rollback") {
			e.note(e.refusal.Error())
		}
	case up != nil && (up.Status() == "working" || up.Turn != nil):
	case up != nil && team.returns && !up.Completed && up.Phase == model.PhaseFinished:
		team.returns = !e.send(team, pick(e.rng, e.long(team), team.name, ""), "rollback", "")
	case up != nil && up.Phase == model.PhaseFailed && !service.Replaceable(up, e.Members, e.ServiceData):
		e.send(team, target.Long(up.Archive), "rollback", "")
	case team.goesTo != "":
		e.send(team, team.name, "return", team.goesTo) // the judges say whether it had to be refused
		team.goesTo = ""
	case team.left > 0 && e.KeepsServicesOff(time.Now()) == nil:
		team.phase = pick(e.rng, "", "", model.Expand, model.Expand, model.Contract)
		if e.stageNext(team, pick(e.rng, sound, sound, sound, sound, sound, failsCheck, failsStart, unhealthy)) {
			team.left--
			team.returns = oneIn(e.rng, 5)
			if oneIn(e.rng, 2) {
				team.goesTo = fmt.Sprint(e.line, e.rng.IntN(team.number))
			}
		}
	}
}

// deploy lets the pipelines work until a condition holds.
func (e teams) deploy(what string, holds func() bool) {
	e.until(what, func() bool {
		for _, team := range e.pipelines {
			e.advance(team)
		}
		return holds()
	})
}

// allRest reports whether the pipelines have made their releases, and every run is completed or has failed.
func (e teams) allRest() bool {
	return !slices.ContainsFunc(e.pipelines, func(team *pipeline) bool { return team.left > 0 || team.goesTo != "" }) &&
		!slices.ContainsFunc(e.Runs, func(up *model.Upgrade) bool {
			return !up.Completed && (up.Phase != model.PhaseFailed || up.OfServices() && !service.Replaceable(up, e.Members, e.ServiceData))
		})
}

// upgradeTheseus stages and starts an upgrade of Theseus, and returns its ID.
func (e teams) upgradeTheseus(options string) string {
	e.number++
	if !e.stage(daemonUpgrade) {
		e.fail("the package of Theseus was refused")
		return ""
	}
	id := e.Own().ID
	e.deploy("the start of Theseus's upgrade", func() bool {
		return e.ask("start theseus", func(p *process) error {
			return controls(p).Start(target.With(p.ctx, target.Own), body(options), admin)
		})
	})
	return id
}
