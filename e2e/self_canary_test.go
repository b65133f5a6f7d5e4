package e2e

import (
	"strings"
	"testing"

	"github.com/theseusd/theseus/e2e/lab"
)

// A build that starts but does not work is stopped at the first member.
func TestCanary_FailureStopsRollout(t *testing.T) {
	t.Parallel()
	for _, row := range []struct{ fault, want string }{
		{"schema", "/api/v3/info.cluster_version is missing"},
		{"shadow", "its writes are lost"},
	}[:badCanaries] {
		fault, want := row.fault, row.want
		t.Run(fault, func(t *testing.T) {
			t.Parallel()
			c := newCluster(t, nil)
			before := must[lab.Snapshot](t)(c.Look(testContext(t)))

			end := upgraded(t, c, lab.Build{Version: "1.1.0", Fault: fault}, `{"probation":"0s","onFailure":"rollback"}`)

			if end.Status != "failed" || end.Back != "done" || !strings.Contains(strings.Join(end.Transcript, "\n"), want) {
				t.Errorf("upgrade ended as %+v", end)
			}
			if turns(end.Transcript)[0] != turns(end.Transcript)[1] || len(turns(end.Transcript)) != 2 {
				t.Errorf("others went too: %v", turns(end.Transcript))
			}
			runs(t, c, before, v100, samePID)
		})
	}
}
