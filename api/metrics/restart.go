package metrics

import "github.com/theseusd/theseus/model"

// restart adds the latest rolling restart of the members.
func (s scrape) restart(last func() (*model.Job, error)) {
	j, err := last()
	if err != nil {
		return
	}
	if j == nil {
		j = &model.Job{}
	}
	s.flag("restart_running", "Whether a rolling restart of the members is in progress.", j.State == model.JobRunning || j.State == model.JobWaiting)
	s.flag("restart_failed", "Whether the latest rolling restart has failed, so that members may run with old settings.", j.State == model.JobFailed)
}
