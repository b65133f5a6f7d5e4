package self

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/theseusd/theseus/internal/lists"
	"github.com/theseusd/theseus/internal/testrig/crash"
	"github.com/theseusd/theseus/internal/text/timetext"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/legacy"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/peer"
	"github.com/theseusd/theseus/upgrader/rollout"
)

// drainLimit is how long a member waits for open requests to finish.
const drainLimit = 10 * time.Second

// Drain runs the drain hook, asks clients to reconnect, waits for open requests, and records the step
// "leaving", which is this process's last write. While the other voters lack a quorum, it returns an error
// and the member keeps serving.
func (h *Turn) Drain(ctx context.Context, p ledger.Picture, up *model.Upgrade) error {
	if err := h.checkQuorum(ctx, p, up); err != nil {
		h.Exchange.Process.Recover() // an earlier call may have begun to drain
		return h.blocked(ctx, up, err)
	}
	if err := h.unblocked(ctx, up); err != nil {
		return err
	}
	ran, err := h.Hooks.BeforeDrain(ctx, up)
	if failed := new(HookError); errors.As(err, &failed) {
		return h.endEarly(up, model.StepDraining, rollout.GivenBack(up, h.Self.ID), failed.Error())
	}
	if ran || err != nil {
		return err
	}
	h.Exchange.Process.LameDuck()
	quiet, cancel := context.WithTimeout(ctx, drainLimit)
	defer cancel()
	if err := h.Exchange.Process.Quiet(quiet); err != nil {
		h.Exchange.Log.Warn("the drain did not finish; restarting anyway", "error", err)
	}
	err = crash.Point("leave", func() error {
		return h.step(ctx, up, model.StepDraining, model.StepLeaving, "",
			h.Self.Name+": "+legacy.Restarting+timetext.Span(up.Options.Deadline)+")")
	})
	if err == nil {
		return nil
	}
	// The step may have been recorded even though the response was lost. In that case the attempt to give up
	// the turn is refused, and this member keeps draining and then swaps.
	return errors.Join(err, h.endEarly(up, model.StepDraining, rollout.Yet(up.Turn), "could not record leaving"))
}

// checkQuorum returns an error if the other voters would lack a quorum without this member. The leader
// checked this when it granted the turn, but a leader change may have delayed the turn since then. Clusters
// of one or two voters are exempt, because they can never spare a voter (S16).
func (h *Turn) checkQuorum(ctx context.Context, p ledger.Picture, up *model.Upgrade) error {
	voters := h.Cluster.Voters()
	if len(voters) <= 2 || slices.Contains(up.Options.Ignore, model.IgnoreQuorum) || !slices.Contains(voters, h.Self.ID) {
		return nil
	}
	others := lists.Without(voters, func(id string) bool { return id == h.Self.ID })
	down, unready := peer.Unhealthy(ctx, h.Cluster, p.Members, others, len(voters)/2+1)
	if short := (rollout.Lacking{Down: down, Unready: unready}).Short(len(voters), h.Self.Name); short != "" {
		return errors.New(h.Self.Name + " waits before it restarts: " + short)
	}
	return nil
}
