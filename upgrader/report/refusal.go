package report

import (
	"fmt"
	"slices"
	"strings"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/kind"
	"github.com/theseusd/theseus/model/service"
	"github.com/theseusd/theseus/model/target"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/rollout"
)

// These errors are shared, so that every operation describes a state of the upgrade in the same words.

// RefuseUncompleted returns the error for staging a package while the previous upgrade is not completed. It
// gives the reason and the remedy.
func RefuseUncompleted(p ledger.Picture, up *model.Upgrade) error {
	if up = service.ShownPass(up); up.Rollback != "" {
		return RefuseRollingBack(up)
	}
	if rollout.Unsettled(up) && len(rollout.Unfinished(up, model.Expand, model.Migrate)) > 0 {
		return RefuseInBetween(p, up, "the next is staged")
	}
	why, how := "waits for an operator to complete it", kind.Command(up, "complete")
	late := Behind(p, up)
	switch {
	case late != "":
		why, how = "is not completed: it waits for "+late, how+" --without NAME"
	case rollout.Soaking(up):
		why = "soaks until " + SoaksUntil(up)
		if len(Bound(p, up)) == 0 {
			why += ", and can be rolled back until then"
		}
		if up.OfServices() && (service.HasWork(up) || service.Unfinalized(up) != "") {
			why += "; its completion runs a contract migration or finalize, so the next package does not end the soak"
		}
	}
	return model.Problemf(model.Conflict, "%s %s; to stage another package, complete it first: `%s`", runName(up), why, how)
}

// RefuseRollingBack returns the error for an operation that is impossible during a rollback.
func RefuseRollingBack(up *model.Upgrade) error {
	return model.Problemf(model.Conflict, "%s is being rolled back, asked by %s: %s", runName(up), up.Rollback, Hint(up))
}

// RefuseInBetween returns the error for an operation that is impossible while an upgrade's data is between
// two versions.
func RefuseInBetween(p ledger.Picture, up *model.Upgrade, what string) error {
	why := "has migrated data and is not completed"
	if names := rollout.Unfinished(up, model.Expand, model.Migrate); len(names) > 0 {
		why = "waits for " + DataText(p, up, names)
	}
	return model.Problemf(model.Conflict, "%s %s; complete it before %s: %s shows its progress",
		runName(up), why, what, quoted(up, "progress"))
}

// RefuseRollback returns an error if a rollback is impossible, or would leave members on a later version.
func RefuseRollback(p ledger.Picture, up *model.Upgrade) error {
	switch {
	case !kind.Of(up).CanRevert:
		return model.Problemf(model.Conflict, "%s, so there is nothing to roll back: `%s` stops it",
			kind.Of(up).NoRollback, kind.Command(up, "unstage"))
	case up.NoReturn != nil:
		return model.Problemf(model.Conflict, "%s cannot be rolled back: %s", runName(up), rollout.NoReturnText(up))
	}
	ids := Bound(p, up)
	if len(ids) == 0 {
		return nil
	}
	var helps []string
	if slices.ContainsFunc(ids, func(id string) bool { return rollout.Lost(up, p.Members[id]) }) {
		helps = append(helps, "restore the file that `theseus system upgrade why` names")
	}
	if len(ids) < len(p.Members) {
		helps = append(helps, fmt.Sprintf("remove it first with `theseus system ha remove %s`; it can join again afterwards", Names(p, ids)[0]))
	}
	text := fmt.Sprintf("roll back to %s: %s", up.From, BoundText(p, up))
	if len(helps) > 0 {
		text += ": " + strings.Join(helps, ", or ")
	}
	return model.Problemf(model.Conflict, "%s", text)
}

// RefuseBesideOwn returns the error for a deployment during own, which is an upgrade of Theseus. It offers no command that
// ends own, because that is not the team's.
func RefuseBesideOwn(own *model.Upgrade) error {
	return model.Problemf(model.Conflict, "no service is deployed until the upgrade of Theseus to %s is completed or rolled back: "+
		"repeat this command then; `%s` shows how far it is", own.Archive.Version, kind.PackageCommand(target.Own, "status"))
}
