package api

import (
	"bytes"
	"context"
	"fmt"
	"net/http"

	"github.com/theseusd/theseus/api/rest"
	"github.com/theseusd/theseus/model"
)

// jobRequest names the action to run.
type jobRequest struct {
	Action string `json:"action"`
}

func (a *API) listJobs(http.Header, *http.Request) (int, any, error) {
	all, err := a.Jobs.Jobs()
	if err != nil {
		return 0, nil, err
	}
	for i := range all {
		all[i].Log, all[i].LogKinds = nil, nil // logs may be long, so the list omits them
	}
	return http.StatusOK, all, nil
}

func (a *API) getJob(_ http.Header, r *http.Request) (int, any, error) {
	j, err := a.Jobs.Job(r.PathValue("id"))
	return http.StatusOK, j, err
}

// createJob triggers an action.
func (a *API) createJob(_ http.Header, r *http.Request) (int, any, error) {
	return triggered(a.triggerJob(r))
}

// triggered answers with a job: 201 if it is new, and 202 if it existed.
func triggered(j model.Job, made bool, err error) (int, any, error) {
	if made {
		return http.StatusCreated, j, err
	}
	return http.StatusAccepted, j, err
}

func (a *API) triggerJob(r *http.Request) (model.Job, bool, error) {
	var q jobRequest
	if err := rest.ReadStrict(r, &q); err != nil {
		return model.Job{}, false, err
	}
	if q.Action == "" {
		return model.Job{}, false, model.Problemf(model.Malformed, `"action" is missing: send {"action": "NAME"}`)
	}
	by := rest.User(r)
	return a.Jobs.Trigger(r.Context(), q.Action, by, "asked for by "+by)
}

func (a *API) cancelJob(_ http.Header, r *http.Request) (int, any, error) {
	j, err := a.Jobs.Cancel(r.Context(), r.PathValue("id"), rest.User(r))
	return http.StatusOK, j, err
}

// pauseJob pauses a migration job after its current step.
func (a *API) pauseJob(_ http.Header, r *http.Request) (int, any, error) {
	j, err := a.Jobs.Pause(r.Context(), r.PathValue("id"), rest.User(r))
	return http.StatusOK, j, err
}

func (a *API) resumeJob(_ http.Header, r *http.Request) (int, any, error) {
	j, err := a.Jobs.Resume(r.Context(), r.PathValue("id"), rest.User(r))
	return http.StatusOK, j, err
}

// paceRequest sets a job's rate limit.
type paceRequest struct {
	Rate *int64 `json:"rate"`
}

func (a *API) paceJob(_ http.Header, r *http.Request) (int, any, error) {
	var q paceRequest
	if err := rest.ReadStrict(r, &q); err != nil {
		return 0, nil, err
	}
	if q.Rate == nil || *q.Rate < 0 {
		return 0, nil, model.Problemf(model.Malformed, `rate: expected the maximum number of items per second, as in {"rate": 500}; 0 is no limit`)
	}
	j, err := a.Jobs.Pace(r.Context(), r.PathValue("id"), rest.User(r), *q.Rate)
	return http.StatusOK, j, err
}

// jobLog returns a job's log as text. With follow=true it streams new lines until the job ends or
// waits for an operator.
func (a *API) jobLog(_ http.Header, r *http.Request) (int, any, error) {
	follow, err := rest.QuerySwitch(r, "follow")
	if err != nil {
		return 0, nil, err
	}
	id := r.PathValue("id")
	j, err := a.Jobs.Job(id)
	if err != nil {
		return 0, nil, err
	}
	if follow {
		return http.StatusOK, rest.Stream{Kind: rest.TextKind, Next: a.jobLines(id)}, nil
	}
	var text bytes.Buffer
	for _, line := range j.Log {
		fmt.Fprintln(&text, line)
	}
	return http.StatusOK, rest.Page{Kind: rest.TextKind, Data: text.Bytes()}, nil
}

// jobLines returns a function that yields a job's new log lines.
func (a *API) jobLines(id string) func(context.Context) ([]byte, bool, error) {
	last := ""
	return func(ctx context.Context) ([]byte, bool, error) {
		for {
			changed := a.Store.Changed()
			j, err := a.Jobs.Job(id)
			if err != nil {
				return nil, false, err
			}
			fresh := linesAfter(j.Log, last)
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

// linesAfter returns the lines that follow last, or all of them if last has been dropped. Each line
// starts with its timestamp.
func linesAfter(lines []string, last string) []string {
	for i := len(lines) - 1; i >= 0 && last != ""; i-- {
		if lines[i] == last {
			return lines[i+1:]
		}
	}
	return lines
}
