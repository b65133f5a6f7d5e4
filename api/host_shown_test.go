package api

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/patch"
)

func TestShown_Words(t *testing.T) {
	phased := model.JudgedUpdate{State: model.UpdateHeld, Why: patch.Phased}
	const waits = `"word":"waiting","shown":"` + patch.Phased + `"`
	const reason = `failed on n1: kv has failed; the log of kv.service ends with "panic"`
	for _, c := range []struct {
		answer any
		want   string
	}{
		{showUpdates(model.HostUpdates{Updates: []model.PendingUpdate{{JudgedUpdate: phased}}}), waits},
		{showApproval(model.ApprovalList{Updates: []model.ApprovalUpdate{{JudgedUpdate: phased}}}), waits},
		{showWithheld([]model.Withheld{{Run: "r", Reason: reason}}), `"shown":"failed on n1: kv has failed"`},
		{showWithheld([]model.Withheld{{Run: "r", FailedOn: "n1", Reason: reason}}), `"shown":"failed on n1: kv has failed; the log`},
		{showWithheld([]model.Withheld{{Reason: reason}}), `"shown":"failed on n1: kv has failed; the log`}, // a person's words
	} {
		got, err := json.Marshal(c.answer)
		if !strings.Contains(string(got), c.want) {
			t.Errorf("%s lacks %s: %v", got, c.want, err)
		}
	}
}
