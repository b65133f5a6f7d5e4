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

func TestTrial_RunsOnEveryMember(t *testing.T) {
	t.Parallel()
	c := newCluster(t, nil)
	ctx := testContext(t)
	m := c.Members[0]
	if r := checkReport(ctx, t, c, "POST"); r.OK || r.Version != "" || len(r.Members) != 3 || !strings.Contains(r.Members[0].Note, "no trial run") {
		t.Errorf("with nothing staged the report is %+v", r)
	}
	check(t, c.Staged(ctx, m, archive(t, v110)))
	written(ctx, t, c, 5)
	was := must[lab.Status](t)(c.Status(ctx, m))
	before := must[lab.Snapshot](t)(c.Look(ctx))

	r := checkReport(ctx, t, c, "POST")

	if !r.OK || r.Version != "1.1.0" || len(r.Members) != 3 {
		t.Errorf("the report is %+v", r)
	}
	for _, one := range r.Members {
		if one.Replayed == 0 || one.Note != "" || one.Took == "" {
			t.Errorf("%+v", one)
		}
	}
	now := must[lab.Status](t)(c.Status(ctx, m))
	if now.Status != "staged" || len(now.Transcript) != len(was.Transcript) {
		t.Errorf("state is now %+v", now)
	}
	runs(t, c, before, v100, samePID)
	table := must[string](t)(c.CLI(ctx, m, "system", "upgrade", "check", "-o", "table"))
	for _, one := range c.Members {
		if !strings.Contains(table, one.Name) {
			t.Errorf("%s is not in the table: %s", one.Name, table)
		}
	}

	check(t, c.Run(ctx, m, quick))
	end := followed(t, c)
	text := strings.Join(end.Transcript, "\n")
	if end.Status != "finished" || strings.Count(text, "passed its trial run") != 3 ||
		!strings.Contains(text, "rollback to 1.0.0 is proven, ") {
		t.Errorf("the upgrade ended %+v", end)
	}
	if r := checkReport(ctx, t, c, "POST"); r.Version != "" {
		t.Errorf("after the end the report is %+v", r)
	}
}
