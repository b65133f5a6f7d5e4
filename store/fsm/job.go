package fsm

import (
	"cmp"
	"slices"

	bolt "go.etcd.io/bbolt"

	"github.com/theseusd/theseus/internal/text/natural"
	"github.com/theseusd/theseus/model"
)

const (
	// jobsKept is the number of ended jobs kept on record. The oldest are evicted.
	jobsKept = 50
	// jobLines caps the lines in a job's log, and jobLine the bytes per line.
	jobLines = 500
	jobLine  = 1000
)

// JobMake adds a job. It returns ErrExists while another job of the same action has not ended.
type JobMake struct {
	ID     string `json:"id"`
	Action string `json:"action"`
	By     string `json:"by"`
	Reason string `json:"reason"`

	IgnoreQuorum bool `json:"ignore-quorum,omitempty" level:"8"`
}

// JobTake assigns a job to a runner, if the job's epoch is unchanged. The epoch identifies one assignment, so
// that commands from a replaced runner can be refused.
type JobTake struct {
	ID     string `json:"id"`
	Epoch  int    `json:"epoch"` // the expected current epoch
	Runner string `json:"runner"`
	Boot   string `json:"boot"`
	Note   string `json:"note"`
}

// JobProgress reports a job's progress. It comes from the runner of the given epoch.
type JobProgress struct {
	ID         string   `json:"id"`
	Epoch      int      `json:"epoch"`
	Done       int64    `json:"done"`
	Total      int64    `json:"total"`
	Checkpoint string   `json:"checkpoint"`
	Lines      []string `json:"lines"`
}

// JobEnd ends the attempt of the given epoch. If Error is set, the attempt failed, and the new state in To
// decides whether the job is retried.
type JobEnd struct {
	ID    string         `json:"id"`
	Epoch int            `json:"epoch"`
	To    model.JobState `json:"to"`
	Error string         `json:"error"`
	Note  string         `json:"note"`
}

// JobAsk is a user's request to trigger or cancel a job.
type JobAsk struct {
	ID   string `json:"id"`
	Note string `json:"note"`
}

func jobOps() map[Op]op {
	return map[Op]op{
		OpJobMake:     with(makeJob, JobMake{ID: "sample", Action: "sample"}),
		OpJobTake:     with(takeJob, JobTake{ID: "sample"}),
		OpJobProgress: with(progressJob, JobProgress{ID: "sample"}),
		OpJobEnd:      with(endJob, JobEnd{ID: "sample"}),
		OpJobTrigger:  with(triggerJob, JobAsk{ID: "sample"}),
		OpJobCancel:   with(cancelJob, JobAsk{ID: "sample"}),
	}
}

func makeJob(e entry, c JobMake) error {
	all, err := jobsIn(e.tx)
	if err != nil {
		return err
	}
	for _, j := range all {
		if j.ID == c.ID || j.Action == c.Action && !j.State.Over() {
			return ErrExists
		}
	}
	if err := evictJobs(e, all); err != nil {
		return err
	}
	return e.put(bucketJobs, []byte(c.ID), model.Job{
		ID: c.ID, Number: e.index, Action: c.Action, State: model.JobWaiting, By: c.By, Reason: c.Reason, Made: e.at, IgnoreQuorum: c.IgnoreQuorum})
}

// evictJobs evicts ended jobs to make room for one more. all must be sorted oldest first.
func evictJobs(e entry, all []model.Job) error {
	over := slices.DeleteFunc(all, func(j model.Job) bool { return !j.State.Over() })
	for i := 0; i <= len(over)-jobsKept; i++ {
		if err := e.drop(bucketJobs, []byte(over[i].ID)); err != nil {
			return err
		}
	}
	return nil
}

func takeJob(e entry, c JobTake) error {
	return changeJob(e, c.ID, func(j *model.Job) error {
		if j.Epoch != c.Epoch || j.State != model.JobWaiting && j.State != model.JobRunning {
			return ErrConflict
		}
		j.Epoch++
		j.State, j.Runner, j.Boot, j.Ended = model.JobRunning, c.Runner, c.Boot, ""
		if j.Started == "" {
			j.Started = e.at
		}
		if m := j.Migration; m != nil {
			m.Began, m.From, m.Told, m.Recent = e.at, j.Done, e.at, nil
		}
		return logJob(e, j, model.JobLineRunner, c.Note)
	})
}

func progressJob(e entry, c JobProgress) error {
	b, err := behaviourIn(e.tx)
	if err != nil {
		return err
	}
	return changeJob(e, c.ID, func(j *model.Job) error {
		if j.Epoch != c.Epoch || j.State != model.JobRunning {
			return ErrConflict
		}
		j.Done, j.Total, j.Checkpoint = c.Done, c.Total, c.Checkpoint
		if j.Migration != nil {
			j.Migration.Told = e.at
			if b.keepsRate {
				j.Migration.Reach(e.at, c.Done)
			}
		}
		return logJob(e, j, model.JobLineNote, c.Lines...)
	})
}

func endJob(e entry, c JobEnd) error {
	return changeJob(e, c.ID, func(j *model.Job) error {
		if j.Epoch != c.Epoch || j.State != model.JobRunning {
			return ErrConflict
		}
		j.State, j.Error, j.Ended = c.To, c.Error, e.at
		if j.OfService() != nil {
			if err := endServiceAttempts(e, j); err != nil {
				return err
			}
		}
		if c.Error == "" {
			return logJob(e, j, model.JobLineRunner, c.Note)
		}
		j.Attempts++
		j.Failures++
		return logJob(e, j, model.JobLineFailure, c.Note)
	})
}

// triggerJob resumes a job that is waiting for an operator.
func triggerJob(e entry, c JobAsk) error {
	return changeJob(e, c.ID, func(j *model.Job) error {
		if s := j.OfService(); j.State != model.JobFailed || s != nil && s.Stage != "" {
			return ErrConflict
		}
		j.State, j.Failures = model.JobWaiting, 0
		return logJob(e, j, model.JobLineNote, c.Note)
	})
}

// cancelJob ends a job. Further commands from its runner are refused.
func cancelJob(e entry, c JobAsk) error {
	j, ofService, err := serviceJobOf(e, c.ID)
	if err != nil {
		return err
	}
	if ofService {
		return cancelServiceJob(e, j, c.Note)
	}
	return changeJob(e, c.ID, func(j *model.Job) error {
		if j.State.Over() {
			return ErrConflict
		}
		j.State, j.Ended = model.JobCanceled, e.at
		return logJob(e, j, model.JobLineNote, c.Note)
	})
}

func changeJob(e entry, id string, change func(*model.Job) error) error {
	j, err := must[model.Job](e.tx, bucketJobs, []byte(id))
	if err != nil {
		return err
	}
	holder := restartHolder(&j)
	if err := change(&j); err != nil {
		return err
	}
	if err := leaseRestart(e, holder, restartHolder(&j)); err != nil {
		return err
	}
	if err := e.put(bucketJobs, []byte(id), j); err != nil {
		return err
	}
	return syncMigrationState(e, &j)
}

// logJob appends to a job's log, truncating long lines and evicting the oldest.
func logJob(e entry, j *model.Job, kind model.JobLine, lines ...string) error {
	for _, line := range lines {
		line = natural.Cut(line, jobLine)
		j.Log = append(j.Log, e.at+" "+line)
	}
	if surplus := len(j.Log) - jobLines; surplus > 0 {
		j.Log = j.Log[surplus:]
	}
	b, err := behaviourIn(e.tx)
	if b.typedState && j.Action == model.RestartAction {
		j.LogKinds = append(j.LogKinds, slices.Repeat([]model.JobLine{kind}, len(lines))...)
		j.LogKinds = j.LogKinds[max(0, len(j.LogKinds)-jobLines):]
	}
	return err
}

func jobsIn(tx *bolt.Tx) ([]model.Job, error) {
	all, err := list[model.Job](tx, bucketJobs)
	slices.SortFunc(all, func(a, b model.Job) int { return cmp.Compare(a.Number, b.Number) })
	return all, err
}

// Jobs returns all jobs, oldest first.
func (v *View) Jobs() ([]model.Job, error) { return jobsIn(v.tx) }

// Resting reports whether a migration job is paused, either directly or because its upgrade is paused.
func (v *View) Resting(j model.Job) (bool, error) {
	if j.Migration == nil || j.Migration.Paused != "" {
		return j.Migration != nil, nil
	}
	if j.OfService() != nil {
		return false, nil // its open attempt goes on, and must be watched
	}
	u, err := v.Upgrade()
	return err == nil && u != nil && u.ID == j.Migration.Upgrade && u.Paused != nil, err
}

// Job returns a job by ID, or ErrNotFound.
func (v *View) Job(id string) (model.Job, error) {
	return must[model.Job](v.tx, bucketJobs, []byte(id))
}
