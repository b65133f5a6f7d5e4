package api

import (
	"bytes"
	"context"
	"fmt"
	"net/http"

	"github.com/theseusd/theseus/api/rest"
	"github.com/theseusd/theseus/model"
)

// Jobs is the API's interface to the cluster's jobs.
type Jobs interface {
	Jobs() ([]model.Job, error)
	Job(id string) (model.Job, error)
	ActionRunner
	Cancel(ctx context.Context, id, by string) (model.Job, error)
	Pause(ctx context.Context, id, by string) (model.Job, error)
	Resume(ctx context.Context, id, by string) (model.Job, error)
	// Pace limits a job to rate items per second; 0 removes the limit.
	Pace(ctx context.Context, id, by string, rate int64) (model.Job, error)
}

// jobRoutes lists and controls jobs.
type jobRoutes struct {
	jobs    Jobs
	changed func() <-chan struct{} // closed when the records change
}

// jobRequest names the action to run.
type jobRequest struct {
	Action string `json:"action"`
}

func (a *jobRoutes) list(http.Header, *http.Request) (int, any, error) {
	all, err := a.jobs.Jobs()
	if err != nil {
		return 0, nil, err
	}
	for i := range all {
		all[i].Log, all[i].LogKinds = nil, nil // logs may be long, so the list omits them
	}
	return http.StatusOK, all, nil
}

func (a *jobRoutes) get(_ http.Header, r *http.Request) (int, any, error) {
	j, err := a.jobs.Job(r.PathValue("id"))
	return http.StatusOK, j, err
}

// create triggers an action. It returns 201 for a new job, and 202 for an existing one.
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
		return model.Job{}, false, model.Problemf(model.Malformed, `"action" is missing: send {"action": "NAME"}`)
	}
	by := rest.User(r)
	return a.jobs.Trigger(r.Context(), q.Action, by, "asked for by "+by)
}

func (a *jobRoutes) cancel(_ http.Header, r *http.Request) (int, any, error) {
	j, err := a.jobs.Cancel(r.Context(), r.PathValue("id"), rest.User(r))
	return http.StatusOK, j, err
}

// pause pauses a migration job after its current step.
func (a *jobRoutes) pause(_ http.Header, r *http.Request) (int, any, error) {
	j, err := a.jobs.Pause(r.Context(), r.PathValue("id"), rest.User(r))
	return http.StatusOK, j, err
}

func (a *jobRoutes) resume(_ http.Header, r *http.Request) (int, any, error) {
	j, err := a.jobs.Resume(r.Context(), r.PathValue("id"), rest.User(r))
	return http.StatusOK, j, err
}

// paceRequest sets a job's rate limit.
type paceRequest struct {
	Rate *int64 `json:"rate"`
}

func (a *jobRoutes) pace(_ http.Header, r *http.Request) (int, any, error) {
	var q paceRequest
	if err := rest.ReadStrict(r, &q); err != nil {
		return 0, nil, err
	}
	if q.Rate == nil || *q.Rate < 0 {
		return 0, nil, model.Problemf(model.Malformed, `rate: expected the maximum number of items per second, as in {"rate": 500}; 0 is no limit`)
	}
	j, err := a.jobs.Pace(r.Context(), r.PathValue("id"), rest.User(r), *q.Rate)
	return http.StatusOK, j, err
}

// log returns a job's log as text. With follow=true it streams new lines until the job ends or
// waits for an operator.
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

// lines returns a function that yields a job's new log lines.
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

// after returns the lines that follow last, or all of them if last has been dropped. Each line
// starts with its timestamp.
func after(lines []string, last string) []string {
	for i := len(lines) - 1; i >= 0 && last != ""; i-- {
		if lines[i] == last {
			return lines[i+1:]
		}
	}
	return lines
}
