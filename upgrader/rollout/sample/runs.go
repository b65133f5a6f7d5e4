package sample

import "github.com/theseusd/theseus/model"

// Runs returns the runs of a picture that has only up. It returns none if up is nil.
func Runs(up *model.Upgrade) []*model.Upgrade {
	if up == nil {
		return nil
	}
	return []*model.Upgrade{up}
}

// Jobs returns the jobs of a picture in which up has the job j, which may be nil.
func Jobs(up *model.Upgrade, j *model.Job) map[string]*model.Job {
	if j == nil {
		return nil
	}
	return map[string]*model.Job{up.ID: j}
}
