package simulation

import (
	"context"
	"fmt"
	"reflect"
	"slices"
	"time"

	"github.com/theseusd/theseus/model"
)

// These judges use the pipelines' own knowledge, and nothing of the packages lease and ledger:
//
//   - checkMeant: no request acts on another name than it meant.
//   - checkRelease: a host starts only the release in progress, or the one that it ran when that release began.
//     No code starts on data that it was not promised to fit.
//   - checkTogether: no service has two hosts out, and linked services do not roll at the same time.
//   - checkOvertaken: every waiting run gets its turn.
//   - checkBlame: no good release is recorded as failed.

// teamsWorld is the part of the world that only the stories of teams have.
type teamsWorld struct {
	pipelines []*pipeline
	linked    [2]string // the second names the first as a companion

	// overtaken counts, for each waiting run, the turns that other runs have got on its hosts since its last one.
	overtaken map[string]int
	unsettled time.Time // until when a fault may change the order
}

type meantKey struct{}

// checkMeant is called after the command of a request, with the state before it.
func (w *world) checkMeant(ctx context.Context, before state) {
	name, isRequest := ctx.Value(meantKey{}).(string)
	if !isRequest {
		return
	}
	for _, old := range before.Runs {
		if old.Archive.Service != name && !old.Completed && !reflect.DeepEqual(old, w.ByID(old.ID)) {
			w.fail("a request for %s has changed %s", name, old.Archive.Title())
		}
	}
}

func (w *world) checkRelease(in *instance, image string) {
	if w.pipelines == nil {
		return
	}
	team := w.pipelines[in.service]
	if migration := team.unfit[versionOf(image)]; migration != "" {
		w.fail("%s starts %s after %s", in.host.id, image, migration)
	}
	for _, up := range w.Runs {
		if up.Pass != team.name || up.TurnOf(in.host.id) == nil {
			continue
		}
		if image != up.Archive.Services[0].Image && image != team.origins[up.ID][in.host.id] {
			w.fail("%s starts %s in the upgrade to %s, and ran %s before it", in.host.id, image, up.Archive.Title(),
				team.origins[up.ID][in.host.id])
		}
		return
	}
	w.fail("%s switches %s without a turn of that service", in.host.id, team.name)
}

// migrateForTeam runs a migration at once. It keeps its promise to its own version and, unless it contracts, to the one that serves.
func (w *world) migrateForTeam(in *instance, image, migration string) {
	w.note(in.host.id, "host migrate", migration)
	team := w.pipelines[in.service]
	for number := range team.number {
		if version := fmt.Sprint(w.line, number); version != versionOf(image) && version != versionOf(in.image) {
			team.unfit[version] = migration
		}
	}
}

func (w *world) checkTeamsCommand(before state) {
	if w.pipelines == nil {
		return
	}
	for _, up := range w.Runs {
		old := before.ByID(up.ID)
		if old == nil {
			old = &model.Upgrade{}
		}
		if old.Runs == 0 && up.Runs > 0 && up.OfServices() {
			w.pipelineOf(up).noteOrigins(w, up)
		}
		for _, t := range up.Turns() {
			if old.TurnOf(t.Member) == nil {
				w.checkTogether(up, t)
				w.checkOvertaken(up, t.Member)
			}
		}
	}
	w.checkBlame()
}

func (w *world) pipelineOf(up *model.Upgrade) *pipeline {
	return w.pipelines[slices.IndexFunc(w.pipelines, func(team *pipeline) bool { return team.name == up.Archive.Service })]
}

// isHalfway reports whether a run has had a turn, and another is to come without an operator.
func isHalfway(up *model.Upgrade) bool {
	return up.Phase == model.PhaseRolling && up.Paused == nil && slices.ContainsFunc(up.Members, hasHadTurn)
}

func (w *world) checkTogether(up *model.Upgrade, t model.Turn) {
	for _, other := range w.Runs {
		pair := []string{up.Archive.Service, other.Archive.Service}
		isLinked := slices.Contains(pair, w.linked[0]) && slices.Contains(pair, w.linked[1])
		isOwn := kindOf(other) == daemonUpgrade
		switch {
		case other == up:
		case other.Turn != nil && (isLinked || !up.OfServices() || !other.OfServices()): // every host has every service
			w.fail("%s gets %s beside a turn of %s", up.Archive.Title(), t.Member, other.Archive.Title())
		case t.Back:
		case isLinked && isHalfway(other), kindOf(up) == daemonUpgrade && other.OfServices() && isHalfway(other):
			w.fail("%s gets a turn while %s is halfway", up.Archive.Title(), other.Archive.Title())
		case isOwn && !other.Completed && other.Back != model.BackDone && slices.ContainsFunc(other.Members, hasHadTurn):
			w.fail("%s gets a turn before the upgrade of Theseus is completed", up.Archive.Title())
		}
	}
}

func hasHadTurn(row model.Progress) bool { return row.Attempt > 0 }

// checkOvertaken is called when a run gets a host. Each other run may get each host once before a waiter has its turn.
func (w *world) checkOvertaken(up *model.Upgrade, host string) {
	delete(w.overtaken, up.ID)
	for _, other := range w.Runs {
		row := other.Member(host)
		waits := other.Phase == model.PhaseRolling && other.Turn == nil && row != nil && row.Step == model.StepWaiting
		letsOthersPass := kindOf(other) == daemonUpgrade || slices.Contains(w.linked[:], other.Archive.Service)
		if !waits || letsOthersPass {
			continue
		}
		if time.Now().Before(w.unsettled) {
			delete(w.overtaken, other.ID)
			continue
		}
		w.overtaken[other.ID]++
		if w.overtaken[other.ID] > len(w.pipelines)*len(w.members) {
			w.fail("%s has waited for %d turns of other runs", other.Archive.Title(), w.overtaken[other.ID])
		}
	}
}

func (w *world) checkBlame() {
	for digest, why := range w.Cluster.Failed {
		if w.flaws[digest] == sound {
			w.fail("the good release %s is recorded as failed: %s", digest, why)
		}
	}
}
