// Package jobs runs the cluster's jobs: resumable work that the leader does once. A job's record is
// its only state. The leader runs the job's Action and records its progress. If the leader dies or
// restarts, the next one continues from there, and further writes of the earlier runner are refused
// (S29).
package jobs

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"runtime/debug"
	"strings"
	"sync"
	"time"

	"github.com/theseusd/theseus/internal/os/sleep"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/node"
)

const (
	idle       = 10 * time.Second       // between passes when nothing changes
	errorDelay = 100 * time.Millisecond // before the next pass after an error
	actLimit   = 10 * time.Second       // for one proposal
)

// Action performs a job, starting from its checkpoint. It may be called again for the same job, here or on
// another member, and must return soon after ctx is done. An error whose method Final returns true fails the
// job without further attempts.
type Action func(ctx context.Context, a *Attempt) error

// Config holds a Runner's dependencies.
type Config struct {
	*node.Node
	Actions map[string]Action
	// Migrate is the Action that runs migration jobs. Carried returns the command that creates the job for a
	// named migration; known is false if no package on record has it.
	Migrate Action
	Carried func(action string) (c fsm.JobMigrate, known bool, err error)
	// Backoff returns the retry delay after a number of failures. It defaults to the function Backoff.
	Backoff func(failures int) time.Duration
}

// Backoff returns 2 s after the first failure and 10 s after later ones.
func Backoff(failures int) time.Duration {
	if failures < 2 {
		return 2 * time.Second
	}
	return 10 * time.Second
}

// Runner runs jobs while its member leads.
type Runner struct {
	Config

	// The following fields are used only by Run's goroutine.
	attempts  map[string]*attempt
	due       map[string]pause
	lastError string // the last error, so that it is logged once

	wait  sync.WaitGroup
	ended chan struct{} // signals that an attempt has ended; capacity 1
}

// attempt is an attempt that runs in this process.
type attempt struct {
	epoch int
	end   context.CancelFunc
	ended chan struct{} // closed once the action has returned and its result is recorded
}

// pause is a job's retry delay after a failure.
type pause struct {
	failures int
	until    time.Time
}

// New returns a Runner. Call Run to start it.
func New(c Config) *Runner {
	if c.Backoff == nil {
		c.Backoff = Backoff
	}
	return &Runner{Config: c, attempts: map[string]*attempt{}, ended: make(chan struct{}, 1), due: map[string]pause{}}
}

// Run runs jobs until ctx is done, and returns when every action has returned.
func (r *Runner) Run(ctx context.Context) error {
	defer r.wait.Wait()
	for ctx.Err() == nil {
		changed, led := r.Store.Steered(), r.Cluster.Leadership()
		delay, err := r.pass(ctx)
		if ctx.Err() != nil {
			break
		}
		if r.note(err); err != nil {
			delay = errorDelay
		}
		if len(r.attempts) == 0 && !r.Cluster.Leading() {
			changed = nil // an idle follower need not wake up on writes
		}
		select {
		case <-ctx.Done():
		case <-changed:
		case <-led:
		case <-r.ended:
		case <-time.After(delay):
		}
	}
	return ctx.Err()
}

// note logs an error, unless it is nil or the same as in the previous call.
func (r *Runner) note(err error) {
	text := ""
	if err != nil {
		text = err.Error()
	}
	if text != "" && text != r.lastError {
		r.Log.Warn("could not run the jobs", "error", err)
	}
	r.lastError = text
}

// pass cancels stale attempts and starts due jobs. It returns how long the loop may sleep unless the records
// change.
func (r *Runner) pass(ctx context.Context) (delay time.Duration, err error) {
	r.forgetEnded() // do this before reading the records, so that they include the results of the ended attempts
	var all []model.Job
	leading := r.Cluster.Leading()
	if leading {
		if all, err = r.jobs(); err != nil {
			return 0, err
		}
	}
	r.endStale(all)
	delay = idle
	for _, j := range all {
		action := r.action(j)
		if action == nil || r.attempts[j.ID] != nil || j.State != model.JobWaiting && j.State != model.JobRunning {
			continue // a later version's job waits for a leader that knows its action
		}
		if left := r.retryDelay(j); left > 0 {
			delay = min(delay, left)
			continue
		}
		if paused, err := r.isPaused(j); err != nil || paused {
			if err != nil {
				return 0, err
			}
			continue // a paused job is started only after it is resumed
		}
		if err := r.begin(ctx, j, action); err != nil {
			return 0, err
		}
	}
	return delay, nil
}

// action returns the Action for a job, or nil if this version has none.
func (r *Runner) action(j model.Job) Action {
	if j.Migration != nil {
		return r.Migrate
	}
	return r.Actions[j.Action]
}

func (r *Runner) jobs() (all []model.Job, err error) {
	return fsm.Read(r.Store, (*fsm.View).Jobs)
}

func (r *Runner) isPaused(j model.Job) (paused bool, err error) {
	return fsm.Find(r.Store, (*fsm.View).Resting, j)
}

func (r *Runner) forgetEnded() {
	maps.DeleteFunc(r.attempts, func(_ string, a *attempt) bool {
		select {
		case <-a.ended:
			return true
		default:
			return false
		}
	})
}

// endStale cancels the attempts that the records no longer assign to this process.
func (r *Runner) endStale(all []model.Job) {
	epochs := map[string]int{}
	for _, j := range all {
		if j.State == model.JobRunning && j.Boot == r.Self.Boot {
			epochs[j.ID] = j.Epoch
		}
	}
	for id, a := range r.attempts {
		if epochs[id] != a.epoch {
			a.end()
		}
	}
}

// retryDelay returns a job's remaining retry delay. Each leader measures it itself, so a new leader starts the
// delay over.
func (r *Runner) retryDelay(j model.Job) time.Duration {
	if j.State != model.JobWaiting || j.Failures == 0 {
		return 0
	}
	p, known := r.due[j.ID]
	if !known || p.failures != j.Failures {
		p = pause{failures: j.Failures, until: time.Now().Add(r.Backoff(j.Failures))}
		r.due[j.ID] = p
	}
	return time.Until(p.until)
}

// begin claims a job and starts its action. The previous runner can save progress until the claim, so the job
// is read again afterwards.
func (r *Runner) begin(ctx context.Context, j model.Job, action Action) error {
	note := fmt.Sprintf("%s begins", r.Self.Name)
	if j.OfService() != nil {
		note = fmt.Sprintf("%s follows the job", r.Self.Name)
	} else if j.Epoch > 0 {
		note = fmt.Sprintf("%s continues from %s", r.Self.Name, describeCheckpoint(j.Checkpoint))
	}
	err := r.propose(ctx, fsm.OpJobTake, fsm.JobTake{ID: j.ID, Epoch: j.Epoch, Runner: r.Self.ID, Boot: r.Self.Boot, Note: note})
	if errors.Is(err, fsm.ErrConflict) || errors.Is(err, fsm.ErrNotFound) {
		return nil // the job has changed meanwhile
	}
	if err != nil {
		return err
	}
	delete(r.due, j.ID)
	epoch := j.Epoch + 1
	if j, err = r.job(j.ID); err != nil || j.Epoch != epoch {
		return err // another runner has claimed the job since
	}
	own, end := context.WithCancel(ctx)
	made := &attempt{epoch: j.Epoch, end: end, ended: make(chan struct{})}
	r.attempts[j.ID] = made
	r.wait.Go(func() {
		defer func() {
			close(made.ended)
			select {
			case r.ended <- struct{}{}:
			default:
			}
		}()
		defer end()
		r.do(own, j, action)
	})
	return nil
}

func (r *Runner) job(id string) (j model.Job, err error) {
	return fsm.Find(r.Store, (*fsm.View).Job, id)
}

// describeCheckpoint describes the position that an attempt continues from.
func describeCheckpoint(checkpoint string) string {
	if checkpoint == "" {
		return "the beginning"
	}
	return "checkpoint " + checkpoint
}

// do makes one attempt and records its result.
func (r *Runner) do(ctx context.Context, j model.Job, action Action) {
	a := &Attempt{runner: r, job: j, done: j.Done, total: j.Total, checkpoint: j.Checkpoint}
	err := a.call(ctx, action)
	if ctx.Err() != nil {
		return // another runner continues it
	}
	if err = errors.Join(err, a.flush(ctx)); errors.Is(err, ErrStale) {
		return
	}
	end := fsm.JobEnd{ID: j.ID, Epoch: j.Epoch, To: model.JobDone, Note: r.Self.Name + ": done"}
	switch {
	case errors.Is(err, ErrAgain):
		end.To, end.Note = model.JobWaiting, fmt.Sprintf("%s: ended, to continue from %s", r.Self.Name, describeCheckpoint(a.checkpoint))
	case err != nil:
		end.To, end.Error, end.Note = r.stateAfterFailure(j, err), oneLine(err), fmt.Sprintf("%s: failed: %v", r.Self.Name, err)
		r.Log.Warn("a job failed", "job", j.ID, "action", j.Action, "next", end.To, "error", err)
	}
	for ctx.Err() == nil {
		err := r.propose(ctx, fsm.OpJobEnd, end)
		if err == nil || errors.Is(err, fsm.ErrConflict) || errors.Is(err, fsm.ErrNotFound) {
			return
		}
		sleep.For(ctx, errorDelay)
	}
}

// oneLine flattens an error for tables and transcripts.
func oneLine(err error) string { return strings.Join(strings.Fields(err.Error()), " ") }

// stateAfterFailure returns a job's state after another attempt has failed with err.
func (r *Runner) stateAfterFailure(j model.Job, err error) model.JobState {
	var last interface{ Final() bool }
	if j.Failures+1 >= model.JobTries || errors.As(err, &last) && last.Final() {
		return model.JobFailed
	}
	return model.JobWaiting
}

// call runs the action, and turns a panic into an error.
func (a *Attempt) call(ctx context.Context, action Action) (err error) {
	defer func() {
		if what := recover(); what != nil {
			a.runner.Log.Error("a job panicked", "job", a.job.ID, "panic", what, "stack", string(debug.Stack()))
			err = fmt.Errorf("it panicked: %v", what)
		}
	}()
	return action(ctx, a)
}

func (r *Runner) propose(ctx context.Context, op fsm.Op, body any) error {
	ctx, cancel := context.WithTimeout(ctx, actLimit)
	defer cancel()
	a, err := r.Cluster.Propose(ctx, fsm.New(op, body))
	if err != nil {
		return fmt.Errorf("propose %s: %w", op, err)
	}
	return a.Err()
}

// Active reports whether a job is running or about to run. j may be nil.
func Active(j *model.Job) bool {
	return j != nil && (j.State == model.JobRunning || j.State == model.JobWaiting)
}
