package agent

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/theseusd/theseus/upgrader/agent/journal"
	"github.com/theseusd/theseus/upgrader/agent/local"
	"github.com/theseusd/theseus/upgrader/agent/step"
	"github.com/theseusd/theseus/upgrader/ledger"
)

// This file makes the healthy command of host.yaml count in the turn of a service, and after a move of a leadership or an address.
// The turn of a whole host compares it as a part of the host's baseline.

// expectOwnTest runs the test before the turn changes anything.
func (t *Turn) expectOwnTest(ctx context.Context) error {
	test, err := t.Monitor.ExpectOwnTest(ctx, t.Upgrade.ID)
	switch {
	case err != nil:
		return step.FinalIfRefused(err)
	case t.only != nil && t.only.Journal.OwnTest != "": // the step is repeated
		return nil
	case test.Failure != "" && len(t.Journal.Drained) == 0:
		return t.warn(ctx, "its own test does not count, because it fails before the turn: "+test.Failure)
	case t.only == nil || !test.Passed:
		return nil
	}
	t.only.Journal.OwnTest = journal.PassedBeforeDrain
	return t.Save()
}

// expectOwnTestDrained finds out whether the drain turns the test away. If not, a bad build is found before it gets clients.
func (t *Turn) expectOwnTestDrained(ctx context.Context) error {
	if t.only == nil || t.only.Journal.OwnTest != journal.PassedBeforeDrain || t.only.Journal.Undrain == "" {
		return nil
	}
	test, err := t.System.OwnTest(ctx)
	if err != nil || !test.Passed {
		return step.FinalIfRefused(err)
	}
	t.only.Journal.OwnTest = journal.PassedDrained
	return t.Save()
}

// awaitOwnTest waits until the test passes again in the turn of a service.
func (t *Turn) awaitOwnTest(ctx context.Context, undrained bool) error {
	if t.only == nil || t.only.Journal.OwnTest == "" {
		return nil
	}
	if !undrained && t.only.Journal.OwnTest != journal.PassedDrained {
		return nil
	}
	failure := t.Await(ctx, t.clientWait(), "its own test", func() (final bool, err error) {
		test, err := t.System.OwnTest(ctx)
		if err != nil || test.Failure == "" {
			return true, step.FinalIfRefused(err)
		}
		return false, step.Failure(DescribeLostTest(test))
	})
	if !step.IsFailure(failure) {
		return failure
	}
	if err := t.NoteFull(ctx); err != nil {
		return err
	}
	if len(t.Journal.Full) > 0 {
		return step.Blameless(failure)
	}
	return failure
}

// peerTests runs the own tests of the other hosts of a service. It returns the IDs of those that pass, and of those that fail.
func (o *Outage) peerTests(ctx context.Context, service string) (passed, failed []string) {
	peers := o.ClusterOf(service)
	delete(peers, o.Self.ID)
	results := local.AskAll(peers, func(id string) (passed, tested bool) {
		test, err := o.Monitor.AskOwnTest(ctx, id)
		hasTest := test.Passed || test.Failure != ""
		return test.Passed, err == nil && hasTest
	})
	for _, id := range slices.Sorted(maps.Keys(results)) {
		if results[id] {
			passed = append(passed, id)
		} else {
			failed = append(failed, id)
		}
	}
	return passed, failed
}

// awaitPeerTests waits until the own tests of some hosts pass again. They may go through a balancer, which takes time to follow.
func (o *Outage) awaitPeerTests(ctx context.Context, ids ...string) error {
	for _, id := range ids {
		name := o.Members[id].Name
		err := o.Await(ctx, max(HealthWaitOf(o.Options), clientPolls*o.Poll), "the own test of "+name, func() (final bool, err error) {
			test, err := o.Monitor.AskOwnTest(ctx, id)
			switch {
			case err != nil:
				return false, step.Failure(fmt.Sprintf("the own test of %s could not run: %s", name, ledger.Brief(err)))
			case test.Failure != "":
				return false, step.Failure(fmt.Sprintf("on %s, %s", name, test.Failure))
			}
			return true, nil
		})
		if err != nil {
			return err
		}
	}
	return nil
}
