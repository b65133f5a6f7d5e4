package control

import (
	"testing"
	"time"

	"github.com/theseusd/theseus/model"
)

func TestMonthlyWindow_NeedsLevel(t *testing.T) {
	for text, refusals := range map[string]int{"2nd Tue": 1, "daily": 0} {
		o, err := ParseStart([]byte(`{"window":"`+text+` 02:00-05:00"}`), time.Now())
		if _, found := o.atLevel(model.Cluster{Level: 8}, &model.Upgrade{}); err != nil || len(found) != refusals {
			t.Errorf("%s: %v, %v", text, found, err)
		}
	}
}
