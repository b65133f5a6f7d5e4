package simulation

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/jobs"
)

// This file models jobs.Runner, because the real one needs a store on disk.

// attempt is a leader's attempt at a rolling restart, or at the job of a service's migration.
type attempt struct {
	*process
	job    model.Job
	cancel context.CancelFunc
}

// runJobs takes a job or ends a migration, and cancels an attempt that has lost its job.
func (p *process) runJobs() {
	all, _ := p.Jobs()
	i := slices.IndexFunc(all, func(j model.Job) bool { return jobs.Active(&j) })
	for k, j := range all { // the real runner lets no service's migration wait for an earlier job
		if j.OfService() != nil && jobs.Active(&j) && j.Number > all[i].Number {
			i = k
		}
	}
	leads := i >= 0 && p.Leading()
	if a := p.attempt; a != nil && (!leads || all[i].ID != a.job.ID || all[i].Epoch != a.job.Epoch || all[i].State != model.JobRunning) {
		a.cancel()
		p.attempt = nil
	}
	if !leads || p.attempt != nil {
		return
	}
	j := all[i]
	modelled := j.Migration != nil && j.OfService() == nil
	if modelled && j.State == model.JobRunning && j.Boot == p.self.Boot {
		_ = p.propose(fsm.OpJobEnd, fsm.JobEnd{ID: j.ID, Epoch: j.Epoch, To: model.JobDone}) // the next pass tries again
		return
	}
	take := fsm.JobTake{ID: j.ID, Epoch: j.Epoch, Runner: p.m.id, Boot: p.self.Boot}
	if p.propose(fsm.OpJobTake, take) != nil || modelled {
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
	var final interface{ Final() bool }
	switch err := a.act(ctx); {
	case ctx.Err() != nil, errors.Is(err, jobs.ErrStale):
		return
	case errors.Is(err, jobs.ErrAgain):
		end.To = model.JobWaiting
	case err != nil:
		end.To, end.Error = model.JobFailed, err.Error()
		last := a.job.Failures+1 >= model.JobTries || errors.As(err, &final) && final.Final()
		if a.job.OfService() != nil && !last {
			end.To = model.JobWaiting
		}
	}
	_ = a.propose(fsm.OpJobEnd, end) // if this fails, the next leader takes the job
}

func (a *attempt) act(ctx context.Context) error {
	if a.job.OfService() != nil {
		return a.migrator.Migrate(ctx, a.job)
	}
	return a.restarter.Run(ctx, a)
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
