package self

import (
	"context"
	"encoding/json"
	"errors"
	"strings"
	"time"

	"github.com/theseusd/theseus/internal/text/strictjson"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/upgrader/jobs"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/rollout"
)

// spareLimit is how long a member waits for the other voters to form a quorum without it.
const spareLimit = 30 * time.Second

// restartTry identifies one pass of a job over the members.
type restartTry struct {
	Job    string `json:"job"`
	Number int    `json:"number"`
}

func attemptOf(j model.Job) restartTry { return restartTry{j.ID, j.Attempts} }

// turnAnswer tells the leader which process the member is running, and why it gave up its turn, if it did.
type turnAnswer struct {
	Boot    string `json:"boot"`
	Failure string `json:"failure,omitempty"`
}

// answerTurn handles the leader's announcement of a turn. It only wakes the loop, which reads from the record
// whether this process has the turn.
func (r *Restarter) answerTurn(_ context.Context, raw json.RawMessage) (any, error) {
	var a restartTry
	if err := strictjson.Decode(raw, &a); err != nil {
		return nil, model.Problemf(model.Malformed, "decode the restart turn request: %v", err)
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.failure != "" && r.failed == a {
		return turnAnswer{r.Self.Boot, r.failure}, nil
	}
	r.asked = true
	r.Loop.Wake()
	return turnAnswer{Boot: r.Self.Boot}, nil
}

// TakeTurn is called by the upgrader's loop. If this process has the turn, it re-executes. If it cannot, it
// keeps serving and tells the leader why.
func (r *Restarter) TakeTurn(ctx context.Context, _ ledger.Picture) (acted bool, err error) {
	r.mu.Lock()
	asked, failed := r.asked, r.failed
	r.asked = false
	r.mu.Unlock()
	if !asked {
		return false, nil
	}
	j, err := r.granted()
	if j == nil || attemptOf(*j) == failed {
		return false, err
	}
	a := attemptOf(*j)
	err = r.reexec(ctx, a)
	r.Daemon.Undrain()
	r.Log.Warn("this member was not restarted", "job", a.Job, "error", err)
	r.mu.Lock()
	defer r.mu.Unlock()
	r.failed, r.failure = a, err.Error()
	return true, nil
}

// granted returns the job in which the local records give this process the turn, or nil.
func (r *Restarter) granted() (*model.Job, error) {
	j, err := r.Last()
	if err != nil || !jobs.Active(j) {
		return nil, err
	}
	if at := parseCheckpoint(j.Checkpoint); at.member != r.Self.ID || at.boot != r.Self.Boot {
		return nil, nil
	}
	return j, nil
}

// reexec drains this member and re-executes its binary. It returns only if it fails.
func (r *Restarter) reexec(ctx context.Context, a restartTry) error {
	if err := r.checkCanRestart(ctx, a); err != nil {
		return err
	}
	if err := r.Daemon.RunDrainHook(ctx, a.Job, a.Number); err != nil {
		return err
	}
	r.Daemon.Drain(ctx)
	if err := r.checkCanRestart(ctx, a); err != nil { // check again, because the hook and the drain may have taken a minute
		return err
	}
	r.Log.Info("restarting to read the settings again", "job", a.Job)
	return errors.Join(errors.New("could not re-execute"), r.Daemon.Reexec(ctx))
}

// checkCanRestart returns an error unless the quorum can spare this member, it still has the turn, and its
// settings are valid. An upgrade that starts after the consistent read finds this member's loop busy, and
// grants no turn until the member is back.
func (r *Restarter) checkCanRestart(ctx context.Context, a restartTry) error {
	r.Loop.Busy(spareLimit + 2*restartCallLimit)
	err := retry(ctx, spareLimit, func(ctx context.Context) error {
		if rollout.CanSpareVoter(len(r.Cluster.Voters())) {
			if err := r.Daemon.Spared(ctx); err != nil {
				return err
			}
		}
		return r.Cluster.ReadIndex(ctx)
	})
	if err != nil {
		return err
	}
	p, err := r.Look()
	if err != nil {
		return err
	}
	if err := upgrading(p); err != nil {
		return err
	}
	switch j, err := r.granted(); {
	case err != nil:
		return err
	case j == nil || attemptOf(*j) != a:
		return errors.New("its turn was withdrawn")
	case !rollout.CanSpareVoter(len(r.Cluster.Voters())) && !j.IgnoreQuorum:
		return errors.New("the cluster has fewer than three voters now")
	}
	if problems := r.Daemon.Check(); len(problems) > 0 {
		return errors.New(strings.Join(problems, "; "))
	}
	return nil
}
