package stage

import (
	"context"
	"errors"
	"fmt"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/service"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/report"
)

// replaceFailed unstages the failed upgrade that the admitted package a replaces, and returns it, or nil. As after any unstaging,
// its outage and its unfinished migrations stay on record, and pass to the next upgrade of the service.
func (r *Receiver) replaceFailed(ctx context.Context, a model.Archive, by string) (*model.Upgrade, error) {
	p, err := r.Look()
	up := inTheWay(p, a)
	if err != nil || up == nil || up.Phase == model.PhaseFinished {
		return nil, err
	}
	if !up.Archive.SharesName(a) || !service.Replaceable(up, p.Members, p.ServiceData) {
		return nil, unfinishedError(up)
	}
	c := fsm.UpgradeRef{ID: up.ID, Note: up.Archive.Title() + " replaced with " + a.Title() + " by " + by}
	if up.KeepsResult() {
		c.By = by
	}
	err = r.Propose(ctx, fsm.OpUpgradeClear, c)
	if errors.Is(err, fsm.ErrConflict) {
		return nil, model.Problemf(model.Conflict, "the failed upgrade to %s has changed during the upload: %s, and try again",
			up.Archive.Title(), report.Hint(up))
	}
	return up, err
}

// afterReplacing adds to the error of a staging that the upgrade which it has replaced is gone. Either may be nil.
func afterReplacing(replaced *model.Upgrade, err error) error {
	if replaced == nil || err == nil {
		return err
	}
	gone := "the failed upgrade to " + replaced.Archive.Title() + " was unstaged meanwhile"
	if problem, is := errors.AsType[*model.Problem](err); is {
		problem.Messages = append(problem.Messages, gone)
		return problem
	}
	return fmt.Errorf("%w; %s", err, gone)
}
