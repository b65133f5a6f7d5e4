package agent

import (
	"cmp"
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"time"

	"github.com/theseusd/theseus/internal/host/condition"
	"github.com/theseusd/theseus/internal/host/disk"
	"github.com/theseusd/theseus/internal/host/system"
	"github.com/theseusd/theseus/internal/os/durable"
	"github.com/theseusd/theseus/internal/os/unit"
	"github.com/theseusd/theseus/internal/text/natural"
)

// baseline is the condition of this host before its turn. The turn fails if the host ends up worse. The file
// stays until the run is over and the host is repaired.
type baseline struct {
	Turn   string              `json:"turn"` // see turnKey
	Before condition.Condition `json:"before"`
	// Passed is the ID of the run, once the turn has passed. From then on an operator may have stopped a unit.
	Passed string `json:"passed,omitempty"`
	// Earlier is Before of an earlier turn whose faults an operator has accepted. They are warnings in this turn.
	Earlier condition.Condition `json:"earlier,omitzero"`
	// Excused names the losses that the drains of the services in Drained may have caused, such as a stopped
	// keepalived. They count only after the undrain.
	Drained []string `json:"drained,omitempty"`
	Excused []string `json:"excused,omitempty"`
	// Undo is set in `host undo`, which may remove the units that the patch has added.
	Undo bool `json:"undo,omitempty"`
}

const lossRemedy = "repair that, or list the unit or mount under \"ignore\" in " + system.ConfigFile

func (a *Agent) baselinePath() string { return filepath.Join(a.DataDir, "host-baseline.json") }

// readBaseline returns the zero baseline if there is none.
func (a *Agent) readBaseline() (b baseline, err error) {
	return readState[baseline](a.baselinePath(), "check the host's units and mounts by hand")
}

func (a *Agent) writeBaseline(b baseline) error {
	a.baselineMu.Lock()
	defer a.baselineMu.Unlock()
	return writeState(a.baselinePath(), b)
}

// dropBaseline removes the baseline of a turn, unless a later turn has replaced it.
func (a *Agent) dropBaseline(turn string) error {
	a.baselineMu.Lock()
	defer a.baselineMu.Unlock()
	if b, err := a.readBaseline(); err != nil || b.Turn != turn {
		return err
	}
	return durable.Remove(a.baselinePath())
}

// recordBaseline records the host once in each turn.
func (t *hostTurn) recordBaseline(ctx context.Context) error {
	old, err := t.readBaseline()
	if err != nil || old.Turn == t.journal.Key {
		return err
	}
	now, err := t.System.Condition(ctx)
	if err != nil {
		return finalIfRefused(err)
	}
	return t.writeBaseline(baseline{Turn: t.journal.Key, Before: now, Earlier: old.Before, Undo: t.order.Undo})
}

func (t *hostTurn) markPassed() error {
	b, err := t.readBaseline()
	if err != nil || b.Turn == "" {
		return err
	}
	b.Passed = t.Upgrade.ID
	return t.writeBaseline(b)
}

// afterHandOver adds the effects of the drains to the baseline.
func (t *hostTurn) afterHandOver(ctx context.Context) error {
	b, err := t.readBaseline()
	drained := appendMissing(b.Drained, t.journal.Drained...)
	if err != nil || b.Turn != t.journal.Key || len(drained) == len(b.Drained) {
		return err
	}
	now, err := t.System.Condition(ctx)
	if err != nil {
		return finalIfRefused(err)
	}
	b.Drained = drained
	for _, loss := range now.Losses(b.Before) {
		if loss.Kind == condition.Stopped || loss.Kind == condition.Unhealthy {
			b.Excused = appendMissing(b.Excused, loss.Name)
		}
	}
	return t.writeBaseline(b)
}

// checkUntouched adds a warning for each service that the patch has left running, and that would not start again.
func (t *hostTurn) checkUntouched(ctx context.Context) error {
	if t.work.Reboot || len(t.work.Packages) == 0 {
		return nil
	}
	restarted := func(service string) bool { return slices.Contains(t.work.Restart, service) }
	found, err := t.checkFindings(ctx, slices.DeleteFunc(slices.Clone(t.needs.Services), restarted))
	for _, f := range found {
		t.work.Warnings = appendMissing(t.work.Warnings, f.What)
	}
	return err
}

// comparison holds the losses of a host since its baseline.
type comparison struct {
	faults, warnings []string
	final            bool // waiting will not repair every fault
	settling         int  // the number of faults that are of this kind
}

func (a *Agent) compare(ctx context.Context, b baseline) (v comparison, err error) {
	now, err := a.System.Condition(ctx)
	if err != nil {
		return v, err
	}
	for _, loss := range now.Losses(b.Before) {
		switch file := b.Before.Units[loss.Name].File; {
		case b.Undo && file != "" && !disk.Exists(file):
		case loss.Kind == condition.Warning:
			v.warnings = append(v.warnings, loss.Text)
		case loss.Kind == condition.Stopped && b.Passed != "":
		case !slices.Contains(b.Excused, loss.Name):
			v.faults = append(v.faults, loss.Text)
			v.final = v.final || !now.Booting && (loss.Kind == condition.Stopped || loss.Kind == condition.Broken)
			if loss.Kind == condition.Settling {
				v.settling++
			}
		}
	}
	for _, loss := range now.Losses(b.Earlier) {
		if loss.Kind != condition.Warning {
			v.warnings = append(v.warnings, loss.Text)
		}
	}
	return v, nil
}

const (
	// unitWait is how long the other units of a host may take to start, unless the run sets health-wait.
	unitWait = 5 * time.Minute
	// gracePolls is how long a stopped unit or a lost port may take to return, in units of Config.Poll.
	gracePolls = 10
	// maxWarnings limits the warnings of one host in the record.
	maxWarnings = 10
)

// awaitBaseline waits until everything is well that was well before the turn. If undrained is set, no loss is
// excused, and the remaining warnings are returned.
func (t *hostTurn) awaitBaseline(ctx context.Context, undrained bool) (warnings []string, err error) {
	b, err := t.readBaseline()
	if err != nil || b.Turn == "" { // an earlier release has begun the turn
		return nil, err
	}
	if undrained && len(b.Excused) > 0 {
		b.Excused, b.Drained = nil, nil // an undo drains again
		if err := t.writeBaseline(b); err != nil {
			return nil, err
		}
	}
	var v comparison
	began := time.Now()
	limit := cmp.Or(healthWaitOf(t.options), unitWait)
	err = t.await(ctx, max(limit, 2*unit.SettleTime), "the rest of the host", func() (final bool, err error) {
		if v, err = t.compare(ctx, b); err != nil {
			return true, finalIfRefused(err)
		}
		late := time.Since(began) >= gracePolls*t.Poll
		if len(v.faults) == 0 && undrained && b.Before.Unknown == "" {
			return late, failureOf(natural.List(v.warnings, maxWarnings))
		}
		overdue := time.Since(began) >= limit && v.settling < len(v.faults)
		return overdue || late && v.final, failureOf(natural.List(v.faults, 10))
	})
	switch {
	case retryable(err):
		return nil, err
	case len(v.faults) > 0:
		return nil, fmt.Errorf("the host is worse off than before its turn: %w; %s", err, lossRemedy)
	case len(v.warnings) > 0:
		return natural.First(v.warnings, maxWarnings), nil
	}
	return nil, err
}
