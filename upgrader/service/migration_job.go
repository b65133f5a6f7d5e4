package service

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/theseusd/theseus/internal/os/sleep"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/service"
	"github.com/theseusd/theseus/model/service/outage"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/agent/step"
	"github.com/theseusd/theseus/upgrader/jobs"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/peer"
	"github.com/theseusd/theseus/upgrader/rollout"
)

// patiencePolls is how long a job waits for a silent host, or for a host that can begin, in units of Config.Poll.
const patiencePolls = 30

// attemptError is a failed attempt as the runner of jobs needs it.
type attemptError struct {
	model.AttemptFailure
	inOutage bool // the outage decides how it goes on
}

func (e attemptError) Error() string {
	if e.Retry || e.inOutage {
		return e.Reason
	}
	return e.Reason + "; it is not retried automatically, because the database may still be at work"
}

// Final reports whether the job must wait for an operator.
func (e attemptError) Final() bool { return !e.Retry || e.inOutage }

// finalError makes a job wait for an operator.
type finalError struct{ reason string }

func (e finalError) Error() string { return e.reason }
func (finalError) Final() bool     { return true }

// Migrate is the leader's work on a job that it has taken. It has one cluster migrated after another, and returns at
// the first failed attempt. An attempt that is open already is only watched.
func (m *Migrator) Migrate(ctx context.Context, taken model.Job) error {
	w := &jobWatch{Migrator: m, taken: taken, heard: time.Now(), able: time.Now()}
	pause := m.Poll / 4
	if taken.OfService().Stage != "" { // the service is down
		pause = m.Poll / 25
	}
	for {
		if done, err := w.advanceJob(ctx); done || err != nil {
			return err
		}
		if err := sleep.OrErr(ctx, pause); err != nil {
			return err
		}
	}
}

// jobWatch is one leader's view of a job.
type jobWatch struct {
	*Migrator
	taken model.Job
	asked time.Time // when the host of the open attempt was last asked
	heard time.Time // when the state of that attempt was last known
	able  time.Time // when the job last had no need for a host
	ended time.Time // when the confirmation of the last attempt began
}

func (w *jobWatch) advanceJob(ctx context.Context) (done bool, err error) {
	d, err := fsm.Read(w.Records, (*fsm.View).ServiceData)
	if err != nil {
		return false, err
	}
	if open := d.Barring(*w.taken.OfService()); open != nil {
		w.able = time.Now()
		w.watch(ctx, *open)
		return false, nil
	}
	w.heard = time.Now()
	// The job is read after the attempts, so that it has the result of the last one.
	j, err := fsm.Find(w.Records, (*fsm.View).Job, w.taken.ID)
	if err != nil {
		return false, err
	}
	s := j.OfService()
	switch {
	case j.Epoch != w.taken.Epoch || j.State != model.JobRunning:
		return false, jobs.ErrStale
	case len(s.Clusters) > 0 && s.Clusters[0].Ran:
		return false, w.confirm(ctx, j)
	case s.Failure != nil:
		return false, attemptError{*s.Failure, s.Stage != ""}
	case len(s.Clusters) == 0:
		return true, nil
	}
	return false, w.begin(ctx, j)
}

// watch records whether the state of an open attempt is known. Only an operator can end the wait for a silent host.
func (w *jobWatch) watch(ctx context.Context, a model.Attempt) {
	if time.Since(w.asked) < 2*w.Poll {
		return
	}
	w.asked = time.Now()
	why := w.ask(ctx, a.Member, a.ID)
	if why == "" {
		w.heard = time.Now()
	}
	heardAgain := why == "" && a.Silent != ""
	fellSilent := why != "" && a.Silent == "" && time.Since(w.heard) >= patiencePolls*w.Poll
	if !heardAgain && !fellSilent {
		return
	}
	err := w.Propose(ctx, fsm.OpAttemptSilence, fsm.AttemptSilence{ID: a.ID, Why: why})
	if ledger.IgnoreConflict(err) != nil && ctx.Err() == nil {
		w.Log.Warn("could not record the state of a migration's host", "host", a.Host, "error", err)
	}
}

// ask returns why a member cannot tell the state of an attempt, or "".
func (w *jobWatch) ask(ctx context.Context, member, attempt string) (why string) {
	ctx, cancel := context.WithTimeout(ctx, peer.Limit)
	defer cancel()
	if err := w.Cluster.Call(ctx, member, pathAttempt, attempt, &why); err != nil {
		return "it does not answer"
	}
	return why
}

// begin gives an attempt to a host of the job's next cluster. It fails once no host has been able to for a while.
func (w *jobWatch) begin(ctx context.Context, j model.Job) error {
	p, err := w.Look()
	if err != nil {
		return err
	}
	if up := p.ByID(j.Migration.Upgrade); up != nil && rollout.Resting(up) && !up.Outage.Active() {
		w.able = time.Now()
		return nil
	}
	s := j.OfService()
	cluster := s.Clusters[0].Cluster
	host, err := w.choose(ctx, p, j)
	if err == nil && j.Migration.Phase == model.Offline {
		err = w.checkStopped(ctx, p, j)
	}
	if step.IsFailure(err) {
		return finalError{"it has not begun, because " + err.Error()}
	}
	if err == nil {
		note := fmt.Sprintf("an attempt begins on %s, for %s", host.Name, service.DataPlace(s.Service, cluster))
		if j.Migration.Undo {
			note = fmt.Sprintf("the undo begins on %s, for %s", host.Name, service.DataPlace(s.Service, cluster))
		}
		err = w.Propose(ctx, fsm.OpAttemptBegin,
			fsm.AttemptBegin{Job: j.ID, Epoch: j.Epoch, Cluster: cluster, Member: host.ID, Note: note})
	}
	if errors.Is(err, fsm.ErrConflict) || time.Since(w.able) < patiencePolls*w.Poll {
		return nil // the next step reads the records again
	}
	return err
}

// checkStopped has every host look whether the service is still stopped. The errors are those of asker.look.
func (w *jobWatch) checkStopped(ctx context.Context, p ledger.Picture, j model.Job) error {
	hosts := asker{w.Config, w.monitor, p.Members}
	s, up := j.OfService(), p.ByID(j.Migration.Upgrade)
	switch {
	case s.Stage == "":
		return hosts.lookAtCluster(ctx, s.Service, s.Clusters[0].Cluster)
	case up == nil || !up.Outage.Active():
		return fsm.ErrConflict
	case s.Stage == model.OutageMigrating && outage.LacksBackup(up, p.Members):
		return step.Failure("the host with the backup was removed")
	}
	return hosts.lookAtOutage(ctx, up)
}

// choose returns a host for the job's next cluster. It prefers one with a healthy instance.
func (w *jobWatch) choose(ctx context.Context, p ledger.Picture, j model.Job) (model.Member, error) {
	s := j.OfService()
	target := s.Clusters[0]
	data := service.DataPlace(s.Service, target.Cluster)
	beforeSwitch := j.Migration.Phase == model.Expand || s.Stage != ""
	if late := service.Lagging(*s, target.Cluster, p.Members); len(late) > 0 && !beforeSwitch {
		return model.Member{}, fmt.Errorf("it has not begun, because %s is not at %s on %s",
			data, s.Version, rollout.Names(late, p.Members))
	}
	estate := p.Estate()
	for _, healthy := range []bool{true, false} {
		i := slices.IndexFunc(target.Hosts, func(id string) bool {
			in := p.Members[id].Instance(s.Service)
			return in != nil && in.Healthy == healthy && !estate.BarsAttempt(id, j) && w.ask(ctx, id, "") == ""
		})
		if i >= 0 {
			return p.Members[target.Hosts[i]], nil
		}
	}
	return model.Member{}, fmt.Errorf("it has not begun, because every host of %s in the run is down "+
		"or out of service: see `theseus host list`", data)
}
