package patch

import (
	"os"
	"strings"
	"testing"
)

// Only a command for root on a host can have no button.
func TestWaitTable_Buttons(t *testing.T) {
	const file = "api/page/assets/calls.js"
	buttons, err := os.ReadFile("../../" + file)
	if err != nil {
		t.Fatal(err)
	}
	for _, row := range waitTable() {
		calls := row.after.due != nil && row.command != ""
		if calls && !row.onHost && !strings.Contains(string(buttons), `"`+string(row.cause)+`": [`) {
			t.Errorf("the dashboard has no button for the cause %s: add one to %s", row.cause, file)
		}
	}
}
