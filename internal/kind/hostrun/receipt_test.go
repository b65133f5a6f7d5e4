package hostrun

import (
	"reflect"
	"testing"

	"github.com/theseusd/theseus/model"
)

func TestAddToReceipt_ReleasedFields(t *testing.T) {
	order := model.HostRun{Patch: true, Packages: []string{"a"}, Continues: "b", UndoOf: "c", Scheduled: &model.ScheduledPatch{}}
	var r model.Receipt
	answers{}.AddToReceipt(&model.Upgrade{Archive: model.Archive{Hosts: &order}}, &r)
	if !reflect.DeepEqual(*r.Hosts, model.HostRun{Patch: true}) {
		t.Errorf("the receipt has %+v", *r.Hosts)
	}
}
