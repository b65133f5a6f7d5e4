package api

import (
	"bytes"
	"context"
	"fmt"
	"net/http"

	"github.com/theseusd/theseus/api/rebar"
	"github.com/theseusd/theseus/api/rest"
	"github.com/theseusd/theseus/model"
)

// Jobs is what the API asks of the cluster's jobs.
type Jobs interface {
	Jobs() ([]model.Job, error)
	Job(id string) (model.Job, error)
	rebar.Runner
	Cancel(ctx context.Context, id, by string) (model.Job, error)
	Pause(ctx context.Context, id, by string) (model.Job, error)
	Resume(ctx context.Context, id, by string) (model.Job, error)
	// Pace says how many items a second a job may do at most; 0: no limit.
	Pace(ctx context.Context, id, by string, rate int64) (model.Job, error)
}

// jobRoutes show the cluster's jobs, and steer them.
type jobRoutes struct {
	jobs    Jobs
	changed func() <-chan struct{} // closed when the records change, and jobs with them
}

// jobRequest asks for an action to be done.
type jobRequest struct {
	Action string `json:"action"`
}

func (a *jobRoutes) list(http.Header, *http.Request) (int, any, error) {
	all, err := a.jobs.Jobs()
	if err != nil {
		return 0, nil, err
	}
	for i := range all {
		all[i].Log = nil // of one at a time: it may be long
	}
	return http.StatusOK, all, nil
}

func (a *jobRoutes) get(_ http.Header, r *http.Request) (int, any, error) {
	j, err := a.jobs.Job(r.PathValue("id"))
	return http.StatusOK, j, err
}

// create has an action done: 201 is a new job, 202 one that goes on.
func (a *jobRoutes) create(_ http.Header, r *http.Request) (int, any, error) {
	j, made, err := a.trigger(r)
	if made {
		return http.StatusCreated, j, err
	}
	return http.StatusAccepted, j, err
}

func (a *jobRoutes) trigger(r *http.Request) (model.Job, bool, error) {
	var q jobRequest
	if err := rest.ReadStrict(r, &q); err != nil {
		return model.Job{}, false, err
	}
	if q.Action == "" {
		return model.Job{}, false, model.Problemf(model.Malformed, `action: it is missing: send {"action": "NAME"}`)
	}
	by := rest.User(r)
	return a.jobs.Trigger(r.Context(), q.Action, by, "asked for by "+by)
}

func (a *jobRoutes) cancel(_ http.Header, r *http.Request) (int, any, error) {
	j, err := a.jobs.Cancel(r.Context(), r.PathValue("id"), rest.User(r))
	return http.StatusOK, j, err
}

// pause has the migration of a job rest after the step under way.
func (a *jobRoutes) pause(_ http.Header, r *http.Request) (int, any, error) {
	j, err := a.jobs.Pause(r.Context(), r.PathValue("id"), rest.User(r))
	return http.StatusOK, j, err
}

func (a *jobRoutes) resume(_ http.Header, r *http.Request) (int, any, error) {
	j, err := a.jobs.Resume(r.Context(), r.PathValue("id"), rest.User(r))
	return http.StatusOK, j, err
}

// paceRequest says how fast a job may go.
type paceRequest struct {
	Rate *int64 `json:"rate"`
}

func (a *jobRoutes) pace(_ http.Header, r *http.Request) (int, any, error) {
	var q paceRequest
	if err := rest.ReadStrict(r, &q); err != nil {
		return 0, nil, err
	}
	if q.Rate == nil || *q.Rate < 0 {
		return 0, nil, model.Problemf(model.Malformed, `rate: expected the maximum of items per second, as in {"rate": 500}; 0 is no limit`)
	}
	j, err := a.jobs.Pace(r.Context(), r.PathValue("id"), rest.User(r), *q.Rate)
	return http.StatusOK, j, err
}

// log answers with the lines of a job's log as text; with follow=true it goes
// on with those that come until the job ends or waits for a person.
func (a *jobRoutes) log(_ http.Header, r *http.Request) (int, any, error) {
	follow, err := rest.QuerySwitch(r, "follow")
	if err != nil {
		return 0, nil, err
	}
	id := r.PathValue("id")
	j, err := a.jobs.Job(id)
	if err != nil {
		return 0, nil, err
	}
	if follow {
		return http.StatusOK, rest.Stream{Kind: rest.TextKind, Next: a.lines(id)}, nil
	}
	var text bytes.Buffer
	for _, line := range j.Log {
		fmt.Fprintln(&text, line)
	}
	return http.StatusOK, rest.Page{Kind: rest.TextKind, Data: text.Bytes()}, nil
}

// lines are the lines of a job's log as they come.
func (a *jobRoutes) lines(id string) func(context.Context) ([]byte, bool, error) {
	last := ""
	return func(ctx context.Context) ([]byte, bool, error) {
		for {
			changed := a.changed()
			j, err := a.jobs.Job(id)
			if err != nil {
				return nil, false, err
			}
			fresh := after(j.Log, last)
			over := j.State.Over() || j.State == model.JobFailed
			if len(fresh) > 0 || over {
				var text bytes.Buffer
				for _, line := range fresh {
					fmt.Fprintln(&text, line)
					last = line
				}
				return text.Bytes(), !over, nil
			}
			select {
			case <-changed:
			case <-ctx.Done():
				return nil, false, ctx.Err()
			}
		}
	}
}

// after are the lines behind the one that was seen last; all if it is gone, as
// the oldest go. Each begins with the time of its entry.
func after(lines []string, last string) []string {
	for i := len(lines) - 1; i >= 0 && last != ""; i-- {
		if lines[i] == last {
			return lines[i+1:]
		}
	}
	return lines
}
