package patch

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/theseusd/theseus/internal/text/natural"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/kind"
	"github.com/theseusd/theseus/model/lease"
	"github.com/theseusd/theseus/model/patch"
	"github.com/theseusd/theseus/model/target"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/patch/turn"
)

// ApprovalList returns the updates that an approval of a run would cover.
func (s *Service) ApprovalList(run string) (model.ApprovalList, error) {
	return turn.ReadProofFacts(s.Records, time.Now(), func(f turn.ProofFacts) (none model.ApprovalList, err error) {
		up, err := approvable(f.Picture, run)
		if err != nil {
			return none, err
		}
		return listForApproval(f, up)
	})
}

func approvable(p ledger.Picture, run string) (*model.Upgrade, error) {
	open := those(p.Runs, func(up *model.Upgrade) bool { return target.Is(run, up.ID) })
	if len(open) == 0 {
		return nil, model.Problemf(model.NotFound, "there is no open run %.80q: see `theseus run list`", run).About("runs", run)
	}
	up := open[0]
	var why string
	switch {
	case !patch.Updates(up) || len(up.Options.First) == 0:
		why = "it is not a patch with --first"
	case up.Phase == model.PhaseChecking:
		why = "its hosts are still downloading their updates"
	case up.Phase != model.PhaseRolling || up.Stop:
		why = "it gives no further host a turn"
	default:
		return up, nil
	}
	return nil, model.Problemf(model.Conflict, "%s cannot be approved, because %s: see `%s`", lease.Title(up), why, kind.Command(up, "why"))
}

// Approve approves the list with the request's digest, for this run and the later ones of its schedule.
func (s *Service) Approve(ctx context.Context, run string, q model.ApprovalRequest, by string) (list model.ApprovalList, err error) {
	p, err := s.lookNow(ctx)
	if err != nil {
		return list, err
	}
	up, err := approvable(p, run)
	if err != nil {
		return list, err
	}
	if list, err = s.ApprovalList(run); err != nil {
		return list, err
	}
	if err := checkApproval(up, list, q); err != nil {
		return list, err
	}
	approval := patch.Approval{UpdateApproval: model.UpdateApproval{ApprovalRequest: q, Run: up.ID, By: by}}
	for i, u := range list.Updates {
		approval.Versions = append(approval.Versions, u.Source+"="+u.Version)
		list.Updates[i].ApprovedBy = cmp.Or(u.ApprovedBy, by)
	}
	for _, row := range up.Members {
		approval.NoteAliases(turn.PlannedUpdates(up, row.ID))
	}
	note := fmt.Sprintf("%s has approved %s (list %s)", by, natural.List(approval.Versions, patch.Few), q.Digest)
	if q.Now {
		note += ", and waived the rest of their bake"
	}
	return list, s.Propose(ctx, fsm.OpRunApprove, fsm.RunApprove{Approval: approval, Note: note})
}

func checkApproval(up *model.Upgrade, list model.ApprovalList, q model.ApprovalRequest) error {
	var why string
	switch {
	case q.Digest == "":
		return model.Problemf(model.Malformed, "digest: it is missing: give that of the list which you approve")
	case q.Digest != list.Digest:
		why = "the list of updates has changed, or this is not its digest: " +
			"see `theseus run approve " + target.Short(up.ID) + " --dry-run`"
	case len(list.Updates) == 0:
		why = "no update waits on the hosts that follow the first ones"
	case len(list.Updates) > patch.ApprovalLimit:
		why = fmt.Sprintf("the limit is %d updates: patch fewer hosts or packages at once", patch.ApprovalLimit)
	case !list.Required && !q.Now:
		why = "this run needs no approval; --now waives the rest of its bake"
	case q.Now && up.Bake == nil:
		why = "the bake cannot be waived before it has begun: wait until the first hosts are done, or leave out --now"
	default:
		return nil
	}
	return model.Problemf(model.Conflict, "nothing was approved: %s", why)
}
