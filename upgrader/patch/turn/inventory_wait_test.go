package turn

import (
	"testing"

	"github.com/theseusd/theseus/model"
)

func TestOwnWait(t *testing.T) {
	old := &model.PatchWait{Cause: model.WaitSettings, Since: "then"}
	w := &Inventory{status: &model.HostStatus{Warnings: []string{"host.yaml, line 2", "another"}}}
	if got := w.ownWait(old); got.Cause != model.WaitSettings || got.Why != "host.yaml, line 2" || got.Since != "then" {
		t.Errorf("with a broken file: %+v", got)
	}
	w.status = &model.HostStatus{Enabled: true, Unknown: "dpkg was interrupted"}
	if got := w.ownWait(old); got.Cause != model.WaitUnlisted || got.Since == "then" {
		t.Errorf("without a list: %+v", got)
	}
	w.status = &model.HostStatus{Enabled: true, OldArchive: true}
	if got := w.ownWait(old); got.Cause != model.WaitUnlisted {
		t.Errorf("with a mirror that has stopped: %+v", got)
	}
	w.status = &model.HostStatus{} // from before the host was enabled
	if got := w.ownWait(old); got != nil {
		t.Errorf("without a fault: %+v", got)
	}
}
