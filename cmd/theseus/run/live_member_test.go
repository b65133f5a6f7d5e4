package run

import (
	"strings"
	"testing"

	"github.com/theseusd/theseus/client"
	"github.com/theseusd/theseus/model"
)

// A rollback marks every member on the previous version as reverted, even one that was never upgraded.
func TestMember_NeverUpgradedBeforeRollback(t *testing.T) {
	was := client.Node{Step: string(model.StepReverted), Steps: []client.StepTime{{Step: string(model.StepReverting)}}}
	if got := step(was) + bar(was); got != "reverted[##########]" {
		t.Errorf("reverted member: %s", got)
	}
	never := client.Node{Step: string(model.StepReverted)}
	if got := step(never) + bar(never); !strings.HasPrefix(got, "not upgraded[..") {
		t.Errorf("member that was never upgraded: %s", got)
	}
}
