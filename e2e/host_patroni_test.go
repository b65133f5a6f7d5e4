package e2e

import (
	"context"
	"testing"

	"github.com/theseusd/theseus/e2e/lab"
	"github.com/theseusd/theseus/internal/testrig/needs"
)

// patroniLab is a registered lab.PatroniStack.
type patroniLab struct {
	hostLab
	stack *lab.PatroniStack
}

func newPatroniLab(t *testing.T, root func(context.Context) (string, error)) patroniLab {
	t.Helper()
	needs.Root(t)
	l := bootRoot(t, must[string](t)(root(installContext(t))), 3).withMembers(v100)
	stack := must[*lab.PatroniStack](t)(l.StartPatroni(testContext(t), lab.PatientTimers))
	l.apt = stack.Apt
	check(t, stack.Register(testContext(t), l.api))
	return patroniLab{l, stack}
}

// withClients checks that no write is lost during do, and no new read connection refused.
func (l patroniLab) withClients(do func()) lab.ClientReport {
	l.t.Helper()
	r, err := l.stack.WithClients(l.t.Context(), func() error {
		do()
		return l.stack.AwaitSettled(testContext(l.t))
	})
	check(l.t, err)
	l.t.Logf("the clients: %+v", r)
	if r.Writes == 0 || r.Lost > 0 || r.NewReads == 0 || len(r.Refused) > 0 {
		l.t.Errorf("%d of %d writes were lost, and %d of %d new read connections refused", r.Lost, r.Writes, len(r.Refused), r.NewReads)
	}
	return r
}

func (l patroniLab) wantReads() {
	l.t.Helper()
	for range 20 {
		check(l.t, l.stack.Query(testContext(l.t), lab.ReadPort, "select 1"))
	}
}

// No step races with HAProxy's checks: n1 has no readers when it stops, since it has led, and it serves on in its maintenance.
func TestPatroni_ClientsAreServed(t *testing.T) {
	t.Parallel()
	l := newPatroniLab(t, builder.SmallPatroniRoot)
	h, boots := l.Hosts[0], l.boots()
	l.on(h, "cp /etc/patroni/orders.yml .; echo BALANCER_SECONDS=1 | install -m 600 /dev/stdin /etc/theseus/services/patroni.env")
	check(t, l.apt.Rebuild(testContext(t), "pgbouncer", "a", lab.AsksForReboot))

	r := l.withClients(func() {
		l.theseus(0, patchNow+" --on n1")
		check(t, l.stack.AwaitSettled(testContext(t)))
		l.theseus(0, "host maintenance enter n1 --reason test --wait 10m")
		l.wantReads()
		l.awaitOn(h, "curl -fsS 'http://n3:7000/;csv' | grep ^reads,n1,.*,DOWN,")
		l.theseus(0, "host maintenance exit n1")
	})

	if len(r.Cut) > 0 {
		t.Errorf("new read connections were cut: %q", r.Cut)
	}
	l.wantReboots(boots, h)
	l.on(h, "diff orders.yml /etc/patroni")
}
