package fsm

import (
	"errors"
	"fmt"
	"slices"

	"github.com/theseusd/theseus/model"
)

// Nothing fences a service's database, so the log does: an attempt at a migration is on record from before its start
// until its host reports it gone, and no other begins meanwhile. A job does not end while it has an open attempt.

// The commands about attempts.
const (
	OpAttemptBegin   Op = "attempt.begin"
	OpAttemptReport  Op = "attempt.report"
	OpAttemptSilence Op = "attempt.silence"
	OpAttemptConfirm Op = "attempt.confirm"
)

// AttemptBegin asks a host for an attempt in the next cluster of a job. It comes from the runner of the given epoch.
type AttemptBegin struct {
	Job     string `json:"job"`
	Epoch   int    `json:"epoch"`
	Cluster string `json:"cluster,omitempty"`
	Member  string `json:"member"`
	Note    string `json:"note"`
}

// AttemptReport is a host's report on its attempt. It is refused unless After equals the attempt's Lines.
type AttemptReport struct {
	ID     string   `json:"id"`
	Member string   `json:"member"`
	After  int64    `json:"after"`
	Count  int64    `json:"count"` // the new value of Lines
	Lines  []string `json:"lines,omitempty"`
	Done   int64    `json:"done"`
	Total  int64    `json:"total"`

	// Gone ends the attempt. It has migrated the data unless Failure is set.
	Gone    bool                  `json:"gone,omitempty"`
	Failure *model.AttemptFailure `json:"failure,omitempty"`
	Note    string                `json:"note,omitempty"` // about the end
	// Unchanged is set if the attempt has ended without a command that changes data.
	Unchanged bool `json:"unchanged,omitempty"`
}

// AttemptSilence records why the state of an attempt is unknown. An empty Why says that it is known again.
type AttemptSilence struct {
	ID  string `json:"id"`
	Why string `json:"why"`
}

// AttemptConfirm says that the checks of all hosts confirm the last attempt of a job. It is otherwise like AttemptBegin.
type AttemptConfirm struct {
	Job     string `json:"job"`
	Epoch   int    `json:"epoch"`
	Cluster string `json:"cluster,omitempty"`
	Note    string `json:"note"`
}

func attemptOps() map[Op]op {
	return map[Op]op{
		OpAttemptBegin:   with(beginAttempt, AttemptBegin{Job: "sample"}).from(DataLevel),
		OpAttemptReport:  with(reportAttempt, AttemptReport{ID: "sample"}).from(DataLevel),
		OpAttemptSilence: with(noteSilence, AttemptSilence{ID: "sample"}).from(DataLevel),
		OpAttemptConfirm: with(confirmAttempt, AttemptConfirm{Job: "sample"}).from(WayBackLevel),
	}
}

// AttemptID returns the ID of the attempt that the command at index begins. The command's time keeps it apart from the
// IDs that the host had in another cluster of Theseus.
func AttemptID(index uint64, at string) string { return fmt.Sprintf("%d@%s", index, at) }

func beginAttempt(e entry, c AttemptBegin) error {
	v := NewView(e.tx)
	j, err := v.Job(c.Job)
	if err != nil {
		return err
	}
	s := j.OfService()
	if s == nil || j.Epoch != c.Epoch || j.State != model.JobRunning || s.Failure != nil {
		return ErrConflict
	}
	if len(s.Clusters) == 0 || s.Clusters[0].Cluster != c.Cluster || !slices.Contains(s.Clusters[0].Hosts, c.Member) {
		return ErrConflict
	}
	if s.Clusters[0].Ran {
		return ErrConflict
	}
	estate, err := v.estate()
	if err != nil {
		return err
	}
	host, known := estate.Members[c.Member]
	if estate.BarsAttempt(c.Member, j) || !known {
		return ErrConflict
	}
	a := model.Attempt{ID: AttemptID(e.index, e.at), Job: j.ID, Name: j.Action, Package: s.Package, Service: s.Service,
		Image: s.Image, Cluster: c.Cluster, Member: host.ID, Host: host.Name,
		Undo: j.Migration.Undo, Checked: s.Clusters[0].Checked, Backup: s.Clusters[0].Backup}
	if err := beginConversion(e, j, a); err != nil {
		return err
	}
	err = changeServiceData(e, func(d *model.ServiceData) error {
		if d.Barring(*s) != nil {
			return ErrConflict
		}
		d.Attempts = append(d.Attempts, a)
		return nil
	})
	if err != nil {
		return err
	}
	err = changeJob(e, j.ID, func(j *model.Job) error {
		j.Done, j.Total = 0, 0
		m := j.Migration
		m.Began, m.From, m.Told, m.Recent = e.at, 0, e.at, nil
		return logJob(e, j, model.JobLineNote, c.Note)
	})
	if err != nil {
		return err
	}
	return noteInTranscript(e, j, c.Note)
}

// changeAttempt changes an open attempt, and returns it.
func changeAttempt(e entry, id string, change func(*model.Attempt) error) (changed model.Attempt, err error) {
	err = changeServiceData(e, func(d *model.ServiceData) error {
		i := slices.IndexFunc(d.Attempts, func(a model.Attempt) bool { return a.ID == id })
		if i < 0 {
			return ErrConflict
		}
		err := change(&d.Attempts[i])
		changed = d.Attempts[i]
		return err
	})
	return changed, err
}

func noteSilence(e entry, c AttemptSilence) error {
	_, err := changeAttempt(e, c.ID, func(a *model.Attempt) error {
		a.Silent = c.Why
		return nil
	})
	return err
}

func reportAttempt(e entry, c AttemptReport) error {
	a, err := changeAttempt(e, c.ID, func(a *model.Attempt) error {
		if a.Member != c.Member || a.Lines != c.After {
			return ErrConflict
		}
		a.Started, a.Lines = true, c.Count
		return nil
	})
	if err != nil {
		return err
	}
	err = changeJobOf(e, a, func(j *model.Job) error {
		j.Done, j.Total = c.Done, c.Total
		j.Migration.Told = e.at
		j.Migration.Reach(e.at, c.Done)
		return logJob(e, j, model.JobLineNote, c.Lines...)
	})
	if err != nil || !c.Gone {
		return err
	}
	return endAttempt(e, a, c.Failure, c.Unchanged, c.Note)
}

// changeJobOf changes the job of an attempt. The restore of a backup deletes all jobs, and leaves the attempts open.
func changeJobOf(e entry, a model.Attempt, change func(*model.Job) error) error {
	if err := changeJob(e, a.Job, change); !errors.Is(err, ErrNotFound) {
		return err
	}
	return nil
}

// endAttempt takes an attempt off the record, and leaves its result in its job.
func endAttempt(e entry, a model.Attempt, failure *model.AttemptFailure, unchanged bool, note string) error {
	if failure != nil && a.Stop != "" {
		failure = &model.AttemptFailure{Reason: a.Stop + "; " + failure.Reason}
	}
	err := changeServiceData(e, func(d *model.ServiceData) error {
		d.Attempts = slices.DeleteFunc(d.Attempts, func(other model.Attempt) bool { return other.ID == a.ID })
		return nil
	})
	if err != nil {
		return err
	}
	if err := endConversion(e, a, failure, unchanged); err != nil {
		return err
	}
	b, err := behaviourIn(e.tx)
	if err != nil {
		return err
	}
	j, hasJob, err := serviceJobOf(e, a.Job)
	if err != nil {
		return err
	}
	// In an outage each host asks the checks before its own start, so that the first instance need not wait.
	converts := hasJob && j.OfService().Stage == model.OutageMigrating
	unconfirmed := b.confirmsAttempts && !converts
	switch {
	case failure == nil && !unconfirmed:
		err = settleAttempt(e, a)
	case failure != nil && !failure.Retry:
		err = haltWaitingJobs(e, a, *failure)
	}
	if err == nil && b.observesOutages && hasJob && !unchanged {
		err = passContractPoint(e, j, a.Cluster)
	}
	if err == nil && !unchanged {
		err = noteAttempt(e, a, j)
	}
	if err != nil {
		return err
	}
	var ended model.Job
	err = changeJobOf(e, a, func(j *model.Job) error {
		s := j.OfService()
		s.Failure = failure
		left := len(s.Clusters)
		if failure == nil {
			left--
		}
		if failure == nil && unconfirmed {
			s.Clusters[0].Ran = true
		} else if failure == nil {
			s.Clusters = orNone(s.Clusters[1:])
		}
		switch {
		case left == 0:
		case s.Last:
			j.State, j.Ended = model.JobCanceled, e.at
		case failure == nil && a.Stop != "": // the request came too late for this cluster, and holds for the others
			s.Failure = &model.AttemptFailure{Reason: a.Stop}
		}
		ended = *j
		return logJob(e, j, model.JobLineNote, note)
	})
	if err != nil || ended.ID == "" {
		return err
	}
	return noteInTranscript(e, ended, note)
}

// orNone returns nil for an empty list, as after a round trip through JSON.
func orNone(all []model.MigrationTarget) []model.MigrationTarget {
	if len(all) == 0 {
		return nil
	}
	return all
}

// settleAttempt records that the data of an attempt is migrated, or that its migration is undone.
func settleAttempt(e entry, a model.Attempt) error {
	if a.Undo {
		if err := noteUndone(e, a.Job, model.Conversion{Name: a.Name, Cluster: a.Cluster}); err != nil {
			return err
		}
	}
	return settleOwed(e, a)
}

func confirmAttempt(e entry, c AttemptConfirm) error {
	var a model.Attempt
	err := changeJob(e, c.Job, func(j *model.Job) error {
		s := j.OfService()
		if s == nil || j.Epoch != c.Epoch || j.State != model.JobRunning {
			return ErrConflict
		}
		if len(s.Clusters) == 0 || s.Clusters[0].Cluster != c.Cluster || !s.Clusters[0].Ran {
			return ErrConflict
		}
		s.Clusters = orNone(s.Clusters[1:])
		a = model.Attempt{Job: j.ID, Name: j.Action, Service: s.Service, Cluster: c.Cluster, Undo: j.Migration.Undo}
		return logJob(e, j, model.JobLineNote, c.Note)
	})
	if err != nil {
		return err
	}
	return settleAttempt(e, a)
}

// haltWaitingJobs passes the failure of an attempt that was cut off to the other jobs that have waited for its end.
func haltWaitingJobs(e entry, a model.Attempt, failure model.AttemptFailure) error {
	all, err := jobsIn(e.tx)
	if err != nil {
		return err
	}
	failure.Reason = "it has not begun, because the earlier job " + a.Job + " was cut off: " + failure.Reason
	fence := model.ServiceData{Attempts: []model.Attempt{a}}
	for _, j := range all {
		s := j.OfService()
		active := j.State == model.JobWaiting || j.State == model.JobRunning
		if s == nil || !active || j.ID == a.Job || fence.Barring(*s) == nil {
			continue
		}
		err := changeJob(e, j.ID, func(j *model.Job) error {
			j.OfService().Failure = &failure
			return nil
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// giveUpAttempts ends a host's attempts, on an operator's word that the host is off.
func giveUpAttempts(e entry, c HostRef) (some bool, err error) {
	d, err := NewView(e.tx).ServiceData()
	if err != nil {
		return false, err
	}
	for _, a := range d.Attempts {
		if a.Member != c.Member || c.Answers {
			continue
		}
		some = true
		failure := model.AttemptFailure{Reason: "its host " + a.Host + " was given up by " + c.By}
		if err := endAttempt(e, a, &failure, false, c.Note); err != nil {
			return false, err
		}
	}
	return some, nil
}
