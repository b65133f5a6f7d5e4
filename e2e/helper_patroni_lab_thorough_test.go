//go:build thorough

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
