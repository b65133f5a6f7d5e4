package e2e

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/theseusd/theseus/e2e/lab"
	"github.com/theseusd/theseus/model"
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

// The old version cannot read the new version's data. The first member reports this before a second is
// upgraded, and a rollback restarts no member.
func TestCanary_OldVersionCannotReadNewData(t *testing.T) {
	t.Parallel()
	c := newCluster(t, nil)
	bad := lab.Build{Version: "1.1.0", Fault: "oneway"}
	archive(t, bad) // build it before the load starts
	load := must[*lab.Load](t)(c.StartLoad(testContext(t), loadPace))

	end := upgraded(t, c, bad, `{"probation":"0s","onFailure":"rollback"}`)

	load.Stop()
	const want = "cannot be rolled back to 1.0.0"
	if end.Status != "failed" || end.Back != "failed" || !strings.Contains(end.Final, want) || len(turns(end.Transcript)) != 1 {
		t.Errorf("upgrade ended as %+v", end)
	}
	if err := load.Lost(testContext(t), c.Members[0]); err != nil {
		t.Error(err)
	}

	// Follow the suggested remedy.
	first, ctx := c.Named(turns(end.Transcript)[0]), testContext(t)
	if w := end.WaitingFor; w == nil || !strings.Contains(w.Choices[0], "named resync in the data directory of "+first.Name) {
		t.Errorf("unexpected actions: %+v", w)
	}
	check(t, os.WriteFile(filepath.Join(first.Data(), "resync"), nil, 0o600))
	check(t, first.Stop(ctx))
	check(t, first.Start())
	check(t, first.AwaitReady(ctx))
	asked(t, c, first, rollbackPath)
	until(t, c, first, "its first member to be back", func(s lab.Status) bool { return s.Back == model.BackDone })
}
