package patch

import (
	"reflect"
	"testing"

	"github.com/theseusd/theseus/model"
)

func TestAddToReceipt_WholeOrder(t *testing.T) {
	order := model.HostRun{Patch: true, Packages: []string{"a"}, Continues: "b", UndoOf: "c", Scheduled: &model.ScheduledPatch{}}
	var r model.Receipt
	answers{}.AddToReceipt(&model.Upgrade{Archive: model.Archive{Hosts: &order}}, &r)
	if !reflect.DeepEqual(*r.Hosts, order) {
		t.Errorf("the receipt has %+v", *r.Hosts)
	}
}

func TestApprovedBy_TimeOfSchedule(t *testing.T) {
	order := model.HostRun{Scheduled: &model.ScheduledPatch{Purpose: model.PatchRegular, SetAt: "1"}}
	up := &model.Upgrade{By: ScheduledBy("", "eve"), Archive: model.Archive{Hosts: &order}}
	for at, want := range map[string]bool{"1": true, "2": false} {
		if got := Kind.ApprovedBy(up, model.Act{Actor: model.Actor{By: "eve"}, At: at, What: "any words"}); got != want {
			t.Errorf("an entry at %s: %v", at, got)
		}
	}
}
