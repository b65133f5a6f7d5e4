//go:build thorough

package e2e

import (
	"errors"
	"os/exec"
	"strings"
	"testing"

	"github.com/theseusd/theseus/e2e/lab"
)

func TestTrial_UnreadableState(t *testing.T) {
	t.Parallel()
	c := newCluster(t, nil)
	ctx := testContext(t)
	before := must[lab.Snapshot](t)(c.Look(ctx))
	check(t, c.Staged(ctx, c.Members[0], archive(t, lab.Build{Version: "1.1.0", Fault: "badstate"})))
	for _, method := range []string{"GET", "POST"} {
		r := checkReport(ctx, t, c, method)
		if r.OK || len(r.Members) != 3 {
			t.Errorf("the report is %+v", r)
		}
		for _, one := range r.Members {
			if found := one.Refusals(); len(found) != 1 || !strings.Contains(found[0].What, "cannot read members") {
				t.Errorf("%+v", one)
			}
		}
	}
	_, err := c.CLI(ctx, c.Members[0], "system", "upgrade", "check")
	var ended *exec.ExitError
	if !errors.As(err, &ended) || ended.ExitCode() != 6 {
		t.Errorf("the CLI ended %v, want code 6", err)
	}
	if s := must[lab.Status](t)(c.Status(ctx, c.Members[0])); s.Status != "staged" {
		t.Errorf("unexpected state %+v", s)
	}
	runs(t, c, before, v100, samePID)
}
