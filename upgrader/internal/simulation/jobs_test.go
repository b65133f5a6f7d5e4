package simulation

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/internal/restart"
	"github.com/theseusd/theseus/upgrader/jobs"
)

// This file models jobs.Runner, because the real one needs a store on disk.

// attempt is a leader's attempt at a rolling restart.
type attempt struct {
	*process
	job    model.Job
	cancel context.CancelFunc
}

// runJobs takes a job or ends a migration, and cancels an attempt that has lost its job.
func (p *process) runJobs() {
	all, _ := p.Jobs()
	i := slices.IndexFunc(all, func(j model.Job) bool { return restart.Active(&j) })
	leads := i >= 0 && p.Leading()
	if a := p.attempt; a != nil && (!leads || all[i].ID != a.job.ID || all[i].Epoch != a.job.Epoch || all[i].State != model.JobRunning) {
		a.cancel()
		p.attempt = nil
	}
	if !leads || p.attempt != nil {
		return
	}
	j := all[i]
	if j.Migration != nil && j.State == model.JobRunning && j.Boot == p.self.Boot {
		_ = p.propose(fsm.OpJobEnd, fsm.JobEnd{ID: j.ID, Epoch: j.Epoch, To: model.JobDone}) // the next pass tries again
		return
	}
	if p.propose(fsm.OpJobTake, fsm.JobTake{ID: j.ID, Epoch: j.Epoch, Runner: p.m.id, Boot: p.self.Boot}) != nil || j.Migration != nil {
		return
	}
	all, _ = p.Jobs()
	ctx, cancel := context.WithCancel(p.ctx)
	p.attempt = &attempt{p, all[i], cancel}
	go p.attempt.run(ctx)
}

func (a *attempt) run(ctx context.Context) {
	if !sleep(ctx, 5*time.Millisecond) { // after the loop's pass
		return
	}
	end := fsm.JobEnd{ID: a.job.ID, Epoch: a.job.Epoch, To: model.JobDone}
	switch err := a.restarter.Run(ctx, a); {
	case ctx.Err() != nil, errors.Is(err, jobs.ErrStale):
		return
	case errors.Is(err, jobs.ErrAgain):
		end.To = model.JobWaiting
	case err != nil:
		end.To, end.Error = model.JobFailed, err.Error()
	}
	_ = a.propose(fsm.OpJobEnd, end) // if this fails, the next leader takes the job
}

func (a *attempt) Job() model.Job   { return a.job }
func (*attempt) Log(string, ...any) {}

func (a *attempt) Save(ctx context.Context, done, total int64, checkpoint string) error {
	_, err := a.Propose(ctx, fsm.New(fsm.OpJobProgress, fsm.JobProgress{ID: a.job.ID, Epoch: a.job.Epoch, Done: done, Total: total, Checkpoint: checkpoint}))
	if errors.Is(err, fsm.ErrConflict) {
		return jobs.ErrStale
	}
	return err
}

func (p *process) Create(_ context.Context, c fsm.JobMake) (model.Job, error) {
	all, _ := p.Jobs()
	c.ID = fmt.Sprint("job", len(all))
	return model.Job{}, p.propose(fsm.OpJobMake, c)
}

func (p *process) Cancel(_ context.Context, id, _ string) (model.Job, error) {
	return model.Job{}, p.propose(fsm.OpJobCancel, fsm.JobAsk{ID: id})
}

// lastRestart returns the job of the latest rolling restart, or the zero Job.
func (s state) lastRestart() (last model.Job) {
	for _, j := range s.jobs {
		if j.Action == model.RestartAction && j.Number >= last.Number {
			last = j
		}
	}
	return last
}
