package api

import (
	"cmp"
	"net/http"

	"github.com/theseusd/theseus/model"
)

// registryJob is a job as Docker Trusted Registry shows it below /api/v0.
type registryJob struct {
	ID           string `json:"id"`
	RetryFailed  bool   `json:"retryFailed"`
	WorkerID     string `json:"workerID"`
	Status       string `json:"status"`
	ScheduledAt  string `json:"scheduledAt"`
	LastUpdated  string `json:"lastUpdated"`
	Action       string `json:"action"`
	RetriesLeft  int    `json:"retriesLeft"`
	RetriesTotal int    `json:"retriesTotal"`
}

const registryRetries = 2 // the same number of retries as in Docker Trusted Registry

func registry(j model.Job) registryJob {
	status := map[model.JobState]string{model.JobFailed: "errored"}[j.State]
	if status == "" {
		status = string(j.State)
	}
	updated := cmp.Or(j.Ended, max(j.Started, j.Made))
	return registryJob{ID: j.ID, RetryFailed: true, WorkerID: j.Runner, Status: status, ScheduledAt: j.Made,
		LastUpdated: updated, Action: j.Action, RetriesLeft: max(0, registryRetries-j.Failures), RetriesTotal: registryRetries}
}

// createRegistryJob is Docker Trusted Registry's POST /api/v0/jobs.
func (a *API) createRegistryJob(_ http.Header, r *http.Request) (int, any, error) {
	j, _, err := a.triggerJob(r)
	return http.StatusAccepted, registry(j), err
}

func (a *API) listRegistryJobs(http.Header, *http.Request) (int, any, error) {
	all, err := a.Jobs.Jobs()
	jobs := []registryJob{}
	for _, j := range all {
		jobs = append(jobs, registry(j))
	}
	return http.StatusOK, map[string][]registryJob{"jobs": jobs}, err
}
