//go:build thorough

package e2e

import (
	"regexp"
	"strings"
	"testing"

	"github.com/theseusd/theseus/e2e/lab"
)

// The patch passes, and its pgbouncer then stops taking logins on every host. The undo brings the sound program back.
func TestUndo_BeginsAtCutOffLeader(t *testing.T) {
	t.Parallel()
	l := newPatroniLab(t, builder.SmallPatroniRoot)
	check(t, l.apt.Rebuild(testContext(t), "pgbouncer", "a", "true"))
	l.theseus(0, patchNow+" --first n2 --bake 1s")
	leader := must[*lab.Host](t)(l.stack.Leader(testContext(t)))
	if leader.Name == "n2" {
		t.Fatal("the primary has ended on the first host")
	}
	l.onEach("LC_ALL=C sed -i s/SCRAM-SHA-256/SCRAM-SHA-999/g /usr/sbin/pgbouncer; systemctl restart pgbouncer")

	out := l.theseus(0, "run undo --yes --probation 1s")

	if first := regexp.MustCompile(`n\d: draining`).FindString(out); !strings.HasPrefix(first, leader.Name) {
		t.Errorf("the undo began with %q, and %s leads", first, leader.Name)
	}
	if strings.Contains(out, "patroni: handed leadership") {
		t.Error("the undo has moved the primary")
	}
	check(t, l.stack.AwaitSettled(testContext(t)))
	check(t, l.stack.Query(testContext(t), lab.WritePort, "select 1"))
}
