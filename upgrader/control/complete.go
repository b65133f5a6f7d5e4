package control

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/theseusd/theseus/internal/os/sleep"
	"github.com/theseusd/theseus/internal/text/natural"
	"github.com/theseusd/theseus/internal/text/strictjson"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/kind"
	"github.com/theseusd/theseus/model/service"
	"github.com/theseusd/theseus/model/target"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/report"
	"github.com/theseusd/theseus/upgrader/rollout"
)

// completeRequest is the body of a completion.
type completeRequest struct {
	Without []string `json:"without"` // names or IDs of members not to wait for
}

// Complete makes a finished upgrade permanent, which ends the possibility of a rollback. Members
// that lag behind must be named in the body, and catch up when they return. Before a service's
// point of no return, Complete approves that step instead. It is idempotent.
func (s *Service) Complete(ctx context.Context, body []byte, by string) error {
	without, err := parseCompletion(body)
	if err != nil {
		return err
	}
	p, up, err := s.lookForTarget(ctx)
	if err != nil {
		_, err = s.completedEarlier(ctx, err)
		return err
	}
	up = p.OrRelease(up) // including one that was unstaged while a member lagged
	if up == nil {
		return report.RefuseAbsent(p)
	}
	if err := requireName(ctx, p, up, "complete", by); err != nil {
		return err
	}
	if rollout.HeldAtPoint(up) && !rollout.Resting(up) {
		if len(without) > 0 {
			return model.Problemf(model.Refused, "option \"without\": the upgrade is held before its point of no return and is not waiting for a member: leave this option out")
		}
		note := "the step past the point of no return was approved by " + by
		return explainConflict(s.Propose(ctx, fsm.OpUpgradeApprove, fsm.UpgradeApprove{ID: up.ID, Run: up.Runs, By: by, Note: note}), "completed")
	}
	if changes, err := completable(p, up); !changes || err != nil {
		return err
	}
	if up.Finalizing() {
		return s.awaitFinalize(ctx, up)
	}
	var unwell map[string]string
	if kind.Of(up).HasPasses && s.Unwell != nil {
		unwell = s.Unwell(ctx, p, up)
	}
	ids, err := completeWithout(p, up, without, unwell)
	if err != nil {
		return err
	}
	if err := s.Data.Ready(ctx, p, up); err != nil {
		return err
	}
	note := "completed by " + by + ": " + kind.Of(up).Completed(up.Archive, p.Cluster.Version)
	if len(ids) > 0 {
		note += "; without " + strings.Join(report.Names(p, ids), ", ")
	}
	err = s.Propose(ctx, fsm.OpUpgradeComplete, fsm.UpgradeComplete{ID: up.ID, Version: up.Archive.Version, Without: ids, Note: note})
	if errors.Is(err, fsm.ErrConflict) {
		return model.Problemf(model.Conflict, "the upgrade changed while it was being completed: %s and try again", report.Hint(up))
	}
	if err == nil && service.Unfinalized(up) != "" {
		return s.awaitFinalize(ctx, up)
	}
	return err
}

// awaitFinalize waits until the finalize commands have run and the upgrade is completed. It returns an error
// if the upgrade fails instead.
func (s *Service) awaitFinalize(ctx context.Context, run *model.Upgrade) error {
	for {
		p, err := s.Look()
		switch up := p.ByID(run.ID); {
		case err != nil:
			return err
		case up == nil || up.Runs != run.Runs:
			return explainConflict(fsm.ErrConflict, "completed")
		case up.Completed:
			return nil
		case up.Phase == model.PhaseFailed:
			return model.Problemf(model.Conflict, "the upgrade was not completed: %s", up.Final)
		}
		if !sleep.For(ctx, 50*time.Millisecond) {
			return ctx.Err()
		}
	}
}

// completeFirst completes an upgrade before it is unstaged, since unstaging deletes the previous binaries. It
// returns the version if it completed the upgrade. While members lag behind, completion keeps waiting for
// them, even after unstaging.
func (s *Service) completeFirst(ctx context.Context, p ledger.Picture, up *model.Upgrade, by string) (version string, err error) {
	if up.OfServices() && len(rollout.Unfinished(up, model.Expand, model.Migrate)) > 0 {
		return up.Archive.Version, nil // its removal makes it permanent, and records what it owes
	}
	var r completeRequest
	if !kind.Of(up).MovesCluster { // a service upgrade is kept on record (parked), so lagging hosts can catch up later
		r.Without = behind(p, up)
	} else if hasLateMembers(p, up) {
		return "", nil
	}
	body, err := json.Marshal(r)
	if err != nil {
		return "", err
	}
	return up.Archive.Version, s.Complete(target.With(ctx, "sha256:"+up.Archive.Digest), body, by)
}

func parseCompletion(body []byte) ([]string, error) {
	var r completeRequest
	if len(bytes.TrimSpace(body)) == 0 {
		return nil, nil
	}
	if err := strictjson.Decode(body, &r); err != nil {
		return nil, model.Problemf(model.Malformed, "read the completion as JSON: %v", err)
	}
	return r.Without, nil
}

// behind returns the IDs of the members that lag behind.
func behind(p ledger.Picture, run *model.Upgrade) (ids []string) {
	up := service.ShownPass(run)
	for id, m := range p.Members {
		if report.Lags(up, m) {
			ids = append(ids, id)
		}
	}
	return ids
}

// completeWithout returns the IDs of the members that lag behind or whose instance is unhealthy. It returns
// an error if any of them is missing from named.
func completeWithout(p ledger.Picture, run *model.Upgrade, named []string, unwell map[string]string) (ids []string, err error) {
	var reasons []string
	up := service.ShownPass(run)
	for _, m := range p.Members {
		lags := report.Lags(up, m)
		without := kind.Command(up, "complete") + " --without " + m.Name
		switch {
		case !lags && unwell[m.ID] == "":
			continue
		case slices.Contains(named, m.Name) || slices.Contains(named, m.ID):
		case lags:
			reasons = append(reasons, fmt.Sprintf("%s: %s, remove it with `theseus system ha remove %s`, or complete without it: `%s`",
				m.Name, report.FollowText(up, m), m.Name, without))
		default:
			reasons = append(reasons, fmt.Sprintf("%s: fix the cause, roll back, or complete anyway: `%s`", unwell[m.ID], without))
		}
		ids = append(ids, m.ID)
	}
	for _, name := range named {
		if !slices.ContainsFunc(ids, func(id string) bool { return id == name || p.Members[id].Name == name }) {
			reasons = append(reasons, fmt.Sprintf("cannot complete without %s: there is no such member, or it runs %s already", name, up.Archive.Version))
		}
	}
	if len(reasons) > 0 {
		natural.Sort(reasons)
		return nil, &model.Problem{Kind: model.Conflict, Messages: reasons}
	}
	slices.Sort(ids)
	return ids, nil
}
