package report

import (
	"fmt"
	"strings"

	"github.com/theseusd/theseus/internal/text/natural"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/kind"
	"github.com/theseusd/theseus/model/service"
	"github.com/theseusd/theseus/model/spec"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/rollout"
)

// Lags reports whether a member has yet to catch up with an upgrade. For a service upgrade, it considers only
// the service that is currently being upgraded.
func Lags(up *model.Upgrade, m model.Member) bool {
	if kind.Of(up).MovesCluster {
		return !up.Archive.RunsOn(m)
	}
	row := up.Member(m.ID)
	return row != nil && !rollout.Finished(*row)
}

// Behind names the members that lag behind an upgrade.
func Behind(p ledger.Picture, up *model.Upgrade) string {
	up = service.ShownPass(up)
	return strings.Join(behind(p, func(m model.Member) bool { return Lags(up, m) }), ", ")
}

func behind(p ledger.Picture, is func(model.Member) bool) (names []string) {
	for _, m := range p.Members {
		if is(m) {
			names = append(names, m.Name)
		}
	}
	natural.Sort(names)
	return names
}

// catchUpChoices returns the ways to upgrade the members that a finished upgrade missed.
func catchUpChoices(p ledger.Picture, run *model.Upgrade) (choices []choice) {
	up := service.ShownPass(run)
	out := behind(p, func(m model.Member) bool { return Lags(up, m) && rollout.LeftOut(up, m) })
	away := behind(p, func(m model.Member) bool { return Lags(up, m) && !rollout.LeftOut(up, m) })
	if len(out) > 0 {
		choices = append(choices, spec.Advise("start or restart "+strings.Join(out, ", ")+
			": a member that was left out is upgraded after its next start"))
	}
	if len(away) > 0 || len(out) == 0 {
		choices = append(choices, spec.Advise("start the members that are down: they are upgraded automatically"))
	}
	return choices
}

// FollowText says why a member lags behind a finished upgrade, and how it can catch up.
func FollowText(up *model.Upgrade, m model.Member) string {
	version := kind.UnitOn(up, m.ID, m).Version
	if rollout.LeftOut(up, m) {
		return "was left out of the upgrade, and runs " + version + ": start or restart it and it is upgraded"
	}
	if p := up.Member(m.ID); p != nil && p.Step == model.StepFailed && rollout.Spent(*p) {
		return fmt.Sprintf("runs %s, and could not be upgraded in %d attempts: repair it, and stage the same package again once the upgrade is completed", version, rollout.Attempts)
	}
	return "runs " + version + ": start it and it is upgraded"
}
