package control

import (
	"strings"
	"testing"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/upgrader/rollout/sample"
)

func TestPause_SuggestsJobPause(t *testing.T) {
	up, job := sample.Bringing(model.PhaseFinished), sample.JobAt(sample.Form, model.JobRunning, 1, 2)
	if err := pauseRefusal(up, &job); model.KindOf(err) != model.Conflict || !strings.Contains(err.Error(), "`theseus jobs pause "+job.ID+"`") {
		t.Errorf("%v", err)
	}
}
