package run

import (
	"strings"
	"testing"

	"github.com/theseusd/theseus/model"
)

func TestReceiptTable_Overrides(t *testing.T) {
	var out strings.Builder
	receiptTable(&out, model.Receipt{Restart: true, Ignored: []string{"alerts", "blackout"}, Alerts: []string{"shop: Slow"}})
	for _, want := range []string{"--ignore alerts,blackout", "shop: Slow", "ordered by"} {
		if !strings.Contains(out.String(), want) {
			t.Errorf("%s lacks %q", &out, want)
		}
	}
}
