package agent

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/theseusd/theseus/host"
	"github.com/theseusd/theseus/internal/os/sleep"
	"github.com/theseusd/theseus/upgrader/agent/journal"
	"github.com/theseusd/theseus/upgrader/ledger"
)

// This file runs the host's own test, the healthy command of host.yaml. Like a client check it counts only in comparison.

// pathOwnTest asks a member to run its own test.
const pathOwnTest = "/host/own-test"

// ownTestPolls is how long the test must fail after a turn to count as lost, in units of Config.Poll.
const ownTestPolls = 10

// ownTest holds the last result, for an operator who polls.
type ownTest struct {
	recording sync.Mutex // held while the journal changes

	running sync.Mutex // held while the test runs for an operator; guards the fields below
	tested  time.Time
	failure string
}

func (mon *Monitor) answerOwnTest(ctx context.Context, _ struct{}) (host.OwnTest, error) {
	return mon.System.OwnTest(ctx)
}

// AskOwnTest runs the own test of a member.
func (mon *Monitor) AskOwnTest(ctx context.Context, id string) (test host.OwnTest, err error) {
	if id == mon.Self.ID {
		return mon.System.OwnTest(ctx)
	}
	err = mon.CallHost(ctx, id, 0, pathOwnTest, struct{}{}, &test)
	return test, err
}

// ExpectOwnTest runs the test before a run changes the host, and records if it passes.
func (mon *Monitor) ExpectOwnTest(ctx context.Context, run string) (host.OwnTest, error) {
	test, err := mon.System.OwnTest(ctx)
	if err == nil && test.Failure != "" && sleep.For(ctx, mon.Poll) { // a single failure must not take it out of a whole run
		test, err = mon.System.OwnTest(ctx)
	}
	if err != nil || !test.Passed {
		return test, err
	}
	p, err := mon.Look()
	if err != nil {
		return test, err
	}
	mon.ownTest.recording.Lock()
	defer mon.ownTest.recording.Unlock()
	runs, err := mon.Journals().ReadOwnTest()
	if err != nil || slices.Contains(runs, run) {
		return test, err
	}
	var kept []string
	for i, old := range runs {
		if len(runs)-i < keptRuns || p.ByID(old) != nil {
			kept = append(kept, old)
		}
	}
	return test, journal.Write(mon.Journals().OwnTestPath(), append(kept, run))
}

// LostOwnTest returns the failure of a test that had passed before the turn in a run, or "".
func (mon *Monitor) LostOwnTest(ctx context.Context, run string) (string, error) {
	runs, err := mon.Journals().ReadOwnTest()
	if err != nil || !slices.Contains(runs, run) {
		return "", err
	}
	test, err := mon.System.OwnTest(ctx)
	if test.Failure == "" {
		return "", err
	}
	return DescribeLostTest(test), err
}

// lastingLostOwnTest is LostOwnTest for a verdict. It repeats a failing test for a while.
func (mon *Monitor) lastingLostOwnTest(ctx context.Context, run string) (string, error) {
	began := time.Now()
	for {
		failure, err := mon.LostOwnTest(ctx, run)
		if failure == "" || time.Since(began) >= ownTestPolls*mon.Poll {
			return failure, err
		}
		if err := sleep.OrErr(ctx, 2*mon.Poll); err != nil {
			return "", err
		}
	}
}

// DescribeLostTest describes the failure of a test that had passed before a turn.
func DescribeLostTest(test host.OwnTest) string {
	return "the host's own test passed before the turn, but now " + test.Failure
}

// ReviewOwnTest returns the failure of the test for an operator, or "". A pass is trusted for a number of polls, and a failure for at
// most FreshPolls. A turn and a maintenance have their own comparison.
func (mon *Monitor) ReviewOwnTest(ctx context.Context, trustPolls int) string {
	own := &mon.ownTest
	own.running.Lock()
	defer own.running.Unlock()
	if p, err := mon.Look(); err != nil || mon.HoldsHost(p) {
		own.tested = time.Time{}
		return ""
	}
	if own.failure != "" {
		trustPolls = min(trustPolls, FreshPolls)
	}
	if time.Since(own.tested) < time.Duration(trustPolls)*mon.Poll {
		return own.failure
	}
	ctx, cancel := context.WithTimeout(ctx, reviewLimit/2)
	defer cancel()
	test, err := mon.System.OwnTest(ctx)
	if err != nil {
		test.Failure = "the result of the healthy command of host.yaml is unknown: " + ledger.Brief(err)
	}
	own.failure = test.Failure
	own.tested = time.Now()
	return test.Failure
}

// FreshPolls is how long a result of the test stands for an operator who asks for the present state, in units of Config.Poll.
const FreshPolls = 3
