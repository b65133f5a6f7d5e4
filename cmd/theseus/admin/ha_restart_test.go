package admin

import (
	"testing"

	"github.com/theseusd/theseus/model"
)

// The first three lines are from before protocol level 8, and have no kinds.
func TestRestartLine(t *testing.T) {
	j := model.Job{Log: []string{"T n2: draining", "T n1 takes over", "T n2: done", "T n1: gave up: c"},
		LogKinds: []model.JobLine{model.JobLineRunner, model.JobLineNote, model.JobLineFailure}}
	for i, want := range []string{"T n2: draining", "", "T n2: done", "T gave up: c"} {
		if got := restartLine(j, i); got != want {
			t.Errorf("line %d: got %q, want %q", i, got, want)
		}
	}
}
