package self

import (
	"context"
	"encoding/json"
	"fmt"
	"sync"
	"time"

	"github.com/theseusd/theseus/internal/os/sleep"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/kind"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/node"
	"github.com/theseusd/theseus/upgrader/peer"
	"github.com/theseusd/theseus/upgrader/report"
	"github.com/theseusd/theseus/upgrader/rollout"
)

// The code in restart*.go re-executes the members one at a time, so that they read changed settings.
//
// A rolling restart is a job. Its checkpoint names the process that has the turn, so a new leader
// continues it, and canceling the job withdraws the turn. The member takes its turn in the
// upgrader's loop, which also carries out upgrades: a member never does both at once, and counts
// as unhealthy meanwhile.
//
// It is not a kind of run, because it must work beside a staged, failed or soaking upgrade, and because its route and
// its RPCs are released as those of a job. Its turn is a lease that excludes all others.

// RestartAction is the name of the job.
const RestartAction = model.RestartAction

const (
	pathCheck = "/restart/check"
	pathTurn  = "/restart/turn"
)

// Daemon is this member's process.
type Daemon interface {
	// Check returns the reasons why the process would not start, or would not apply its settings, after a
	// re-exec.
	Check() []string
	// Jobs returns the jobs on record.
	Jobs() ([]model.Job, error)
	// RunDrainHook runs the drain hook, and arranges for the post hook to run once the turn has ended.
	RunDrainHook(ctx context.Context, job string, attempt int) error
	// Spared returns an error if the other voters would lack a quorum without this member.
	Spared(ctx context.Context) error
	// Drain asks clients to reconnect, and waits for open requests. Undrain undoes it.
	Drain(ctx context.Context)
	Undrain()
	// Reexec does not return on success.
	Reexec(ctx context.Context) error
}

// Restarter runs rolling restarts on the leader, and this member's turn in them.
type Restarter struct {
	*node.Node
	Daemon Daemon

	mu      sync.Mutex
	asked   bool       // the leader has announced a turn
	failed  restartTry // the last attempt in which this member gave up its turn
	failure string     // the reason for that
}

// NewRestarter returns a Restarter and registers its handlers for calls from other members.
func NewRestarter(n *node.Node, d Daemon) *Restarter {
	r := &Restarter{Node: n, Daemon: d}
	n.Cluster.Handle(pathCheck, func(context.Context, json.RawMessage) (any, error) { return checkAnswer{r.Daemon.Check()}, nil })
	n.Cluster.Handle(pathTurn, r.answerTurn)
	return r
}

// Last returns the latest restart job, or nil.
func (r *Restarter) Last() (last *model.Job, err error) {
	all, err := r.Daemon.Jobs()
	for _, j := range all {
		if j.Action == RestartAction && (last == nil || j.Number > last.Number) {
			last = &j
		}
	}
	return last, err
}

type checkAnswer struct {
	Problems []string `json:"problems"`
}

// check returns an error if the cluster's state or any member's settings prevent a restart.
func (r *Restarter) check(ctx context.Context, ignoreQuorum bool) error {
	p, err := r.Look()
	if err != nil {
		return err
	}
	if err := upgrading(p); err != nil {
		return err
	}
	if n := len(r.Cluster.Voters()); !rollout.CanSpareVoter(n) && !ignoreQuorum {
		return model.Problemf(model.Refused, "a cluster of %s loses its quorum while one restarts, and requests wait until it is back: add voters, or accept that with --ignore quorum", model.Counted(n, "voter"))
	}
	ctx, cancel := context.WithTimeout(ctx, restartCallLimit)
	defer cancel()
	problems := peer.Gather(ctx, p.Members, func(ctx context.Context, m model.Member) (found []string) {
		var a checkAnswer
		if err := r.Cluster.Call(ctx, m.ID, pathCheck, struct{}{}, &a); err != nil {
			return []string{peer.Finding(m, err).String()}
		}
		for _, problem := range a.Problems {
			found = append(found, m.Name+": "+problem)
		}
		return found
	})
	if len(problems) > 0 {
		return &model.Problem{Kind: model.Refused, Messages: append(problems, "no member was restarted")}
	}
	return nil
}

// upgrading returns an error while an upgrade may stop a member or a service.
func upgrading(p ledger.Picture) error {
	const remedy = "restart the members when it has ended; `theseus run list` shows its state"
	if p.Staging != nil {
		return model.Problemf(model.Conflict, "%s is being staged: %s", p.Staging.Archive.Title(), remedy)
	}
	for _, up := range p.Estate().Runs {
		if p.Active(up, time.Now()) || up.Status() == "working" && (up.Paused != nil || !fsm.Keyed(p.Cluster.Level, up)) {
			return model.Problemf(model.Conflict, "%s is in progress: %s", kind.Of(up).Name(up.Archive), remedy)
		}
	}
	return report.RefuseInMaintenance(p)
}

// retry calls try until it returns nil, and returns its last error after limit.
func retry(ctx context.Context, limit time.Duration, try func(context.Context) error) error {
	for until := time.Now().Add(limit); ; {
		once, cancel := context.WithTimeout(ctx, restartCallLimit)
		err := try(once)
		cancel()
		if _, final := err.(stop); err == nil || final {
			return err
		}
		if time.Now().After(until) {
			return fmt.Errorf("after %s: %w", limit, err)
		}
		if !sleep.For(ctx, pollEvery) {
			return ctx.Err()
		}
	}
}

const (
	restartCallLimit = 20 * time.Second
	pollEvery        = 200 * time.Millisecond
)

// stop wraps an error that neither retry nor the job runner should retry.
type stop struct{ error }

func (stop) Final() bool     { return true }
func (s stop) Unwrap() error { return s.error }
