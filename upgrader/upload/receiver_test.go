package upload

import (
	"strings"
	"testing"

	"github.com/theseusd/theseus/model"
)

func TestTaken_AfterRollback(t *testing.T) {
	for back, want := range map[string]string{model.BackDone: "was rolled back", model.BackFailed: "has failed", "": "has failed"} {
		if err := taken(&model.Upgrade{Phase: model.PhaseFailed, Back: back}); !strings.Contains(err.Error(), want) {
			t.Errorf("rollback %q: %v, want %q", back, err, want)
		}
	}
}
