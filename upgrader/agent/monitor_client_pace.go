package agent

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/theseusd/theseus/host"
	"github.com/theseusd/theseus/model/manifest"
)

// This file limits how often a failing client check is repeated. A refused password may count towards a lock-out.

// failure is the last result of a check that has not passed since.
type failure struct {
	manifest.ClientCheck
	setting setting
	at      time.Time
	count   int // in a row, with this result and setting
}

// setting changes when a check may give another result at once.
type setting struct{ process, files string }

func (mon *Monitor) settingOf(in *instance) (s setting) {
	if mon.Stamp != nil {
		s.files = mon.Stamp()
	}
	mon.mu.Lock()
	defer mon.mu.Unlock()
	s.process = in.process
	return s
}

// The pauses after a failure, in units of Config.Poll.
const (
	maxFailurePolls = 30
	secondTryPolls  = 10  // after the first refusal of a password that has worked, since the service may still be starting
	refusalPolls    = 600 // after any other refusal; it doubles up to a day
)

// stands reports whether a failure is returned in place of a new result. expected is set if the check has once passed.
func (f failure) stands(now setting, expected bool, poll time.Duration) bool {
	refused := f.Result == manifest.CheckRefused
	doublings := min(f.count-1, 7)
	var polls int
	switch {
	case now.files != f.setting.files, expected && now.process != f.setting.process:
	case refused && expected && f.count == 1:
		polls = secondTryPolls
	case refused:
		polls = refusalPolls << doublings
	case expected:
		polls = min(1<<doublings, maxFailurePolls)
	}
	return time.Since(f.at) < time.Duration(polls)*poll
}

// runChecks runs the expected checks, or if that is nil, all but those in skip. The caller holds the lock of the instance's clients.
func (mon *Monitor) runChecks(ctx context.Context, s host.Service, expected manifest.CheckList, skip ...string) (
	report manifest.CheckReport, err error) {
	in := mon.instance(s.Name)
	c, now := &in.clients, mon.settingOf(in)
	var standing manifest.CheckList
	for _, name := range slices.Sorted(maps.Keys(c.failures)) {
		f := c.failures[name]
		if (expected == nil || expected.Has(f.ClientCheck)) && f.stands(now, expected != nil, mon.Poll) {
			standing = append(standing, f.ClientCheck)
		}
	}
	due := expected.Without(standing)
	if expected == nil || len(due) > 0 {
		report, err = mon.Host.TryClients(ctx, s.Name, manifest.CheckSelection{Only: due.Names(), Except: append(standing.Names(), skip...)})
		if err != nil {
			return report, err
		}
	}
	if report.Unknown != "" {
		for _, one := range due {
			one.Result = manifest.CheckUnreached
			one.Detail = report.Unknown
			report.Checks = append(report.Checks, one)
		}
	}
	c.remember(report.Checks, now)
	report.Checks = append(report.Checks, standing...)
	order := expected.Names() // a message names the first, and a recipe lists the earliest step first
	slices.SortStableFunc(report.Checks, func(a, b manifest.ClientCheck) int {
		return slices.Index(order, a.Name()) - slices.Index(order, b.Name())
	})
	return report, nil
}

func (c *clients) remember(checks manifest.CheckList, now setting) {
	if c.failures == nil {
		c.failures = map[string]failure{}
	}
	for _, one := range checks.With(manifest.CheckPassed, manifest.CheckUntried) {
		delete(c.failures, one.Name())
	}
	for _, one := range checks.With(manifest.CheckFailures...) {
		f := failure{ClientCheck: one, setting: now, at: time.Now(), count: 1}
		if last := c.failures[one.Name()]; last.setting == now && last.Result == one.Result {
			f.count += last.count
		}
		c.failures[one.Name()] = f
	}
}
