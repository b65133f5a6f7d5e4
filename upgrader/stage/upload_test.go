package stage

import (
	"strings"
	"testing"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/staging/archivefile"
	"github.com/theseusd/theseus/upgrader/node"
)

func TestStageRefusal_DistinguishesRollbackFromFailure(t *testing.T) {
	for back, want := range map[string]string{model.BackDone: "was rolled back", model.BackFailed: "has failed", "": "has failed"} {
		if err := unfinishedError(&model.Upgrade{Phase: model.PhaseFailed, Back: back}); !strings.Contains(err.Error(), want) {
			t.Errorf("rollback %q: %v, want %q", back, err, want)
		}
	}
}

func TestStage_RefusesOversizedUploadBeforeReading(t *testing.T) {
	r := &Receiver{Node: &node.Node{Limits: archivefile.Limits{Size: 4}}} // without records: nothing may be spooled
	body := strings.NewReader("12345")
	_, _, err := r.Stage(t.Context(), Request{Body: body, Total: body.Size()})
	if model.KindOf(err) != model.TooLarge || body.Len() != 5 {
		t.Errorf("got %v, with %d bytes unread", err, body.Len())
	}
}

func TestUnfinishedError_NoUnstageOfPatch(t *testing.T) {
	for hosts, want := range map[*model.HostRun]bool{nil: true, {Patch: true}: false} {
		err := unfinishedError(&model.Upgrade{Phase: model.PhaseRolling, Archive: model.Archive{Hosts: hosts}})
		if strings.Contains(err.Error(), "unstage") != want {
			t.Error(err)
		}
	}
}
