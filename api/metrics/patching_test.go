package metrics

import (
	"os"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/theseusd/theseus/model"
)

func TestPatching(t *testing.T) {
	p := model.Patching{Behind: []string{"n1"}, Scheduled: []string{"n1"},
		SecuritySince: "1970-01-01T00:00:01Z", NextAt: "1970-01-01T00:01:00Z",
		Calls: []model.OperatorCall{{Cause: "approve", Wait: &model.PatchWait{Cause: model.WaitApproval}},
			{Cause: "db is late\xff", Command: "theseus host allow db", Wait: &model.PatchWait{Cause: "security"}}}}
	from := Sources{Self: model.Member{Name: "n1"}, Patching: func(time.Time) (model.Patching, error) { return p, nil }}
	r := New()
	r.all.MustRegister(prometheus.CollectorFunc(func(out chan<- prometheus.Metric) { scrape{out}.patching(from) }))
	got, err := r.Text()
	want, readErr := os.ReadFile("testdata/patching.txt")
	if err != nil || readErr != nil {
		t.Fatal(err, readErr)
	}
	for line := range strings.Lines(string(want)) {
		if !strings.Contains(string(got), line) {
			t.Errorf("the scrape lacks %s", line)
		}
	}
}
