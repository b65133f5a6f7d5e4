package turn

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/theseusd/theseus/host/boot"
	"github.com/theseusd/theseus/internal/os/sleep"
	"github.com/theseusd/theseus/internal/text/natural"
	"github.com/theseusd/theseus/upgrader/agent/journal"
	"github.com/theseusd/theseus/upgrader/agent/step"
)

// This file finds the damage that a turn does to the network of its host.

// silencePolls is how long no member may answer after a change of routes or of the firewall, in units of Config.Poll.
const silencePolls = 120

// armNetwork precedes the installation, the restarts and the reboot. From then on GuardNetwork acts, also in the next boot.
func (t *turn) armNetwork() error {
	t.Journal.Network.Stage = journal.NetworkAtRisk
	return t.Save()
}

// awaitVerdict describes the lasting damage, or returns "" as soon as there is none. It changes nothing.
func (t *turn) awaitVerdict(ctx context.Context) (damage string, err error) {
	began := time.Now()
	for whole := began; ; {
		c, err := t.agent.baselines.CompareNetwork(ctx)
		if len(c.Damage) == 0 {
			whole = time.Now()
		}
		causes := c.Isolation // a daemon may die at any time
		if t.Journal.Network.Stage == journal.NetworkAtRisk {
			causes = append(causes, c.Lesser...)
		}
		switch {
		case err != nil:
			return "", step.FinalIfRefused(err)
		case len(c.Damage) > 0 && time.Since(whole) >= c.Grace:
			return natural.List(c.Damage, 5), nil
		case len(c.Damage) > 0:
		case len(causes) == 0, t.HasContact(ctx):
			return "", nil
		case time.Since(began) >= silencePolls*t.Poll:
			return "no member answers, and " + natural.List(causes, 5), ctx.Err()
		}
		if err := sleep.OrErr(ctx, t.Poll); err != nil {
			return "", err
		}
	}
}

// checkNetwork returns a failure if the turn has damaged the network at any time.
func (t *turn) checkNetwork(ctx context.Context) error {
	if t.Journal.Network.Stage == journal.NetworkAtRisk {
		if err := t.recordNetwork(ctx); err != nil {
			return err
		}
	}
	return t.networkFailure()
}

func (t *turn) recordNetwork(ctx context.Context) error {
	if t.Journal.Network.Damage != "" {
		return nil
	}
	damage, err := t.awaitVerdict(ctx)
	if err != nil {
		return err
	}
	t.Journal.Network = journal.Network{Stage: journal.NetworkChecked, Damage: damage}
	return t.Save()
}

func (t *turn) networkFailure() error {
	if t.Journal.Network.Damage == "" {
		return nil
	}
	return step.Failure("its network was damaged: " + t.Journal.Network.Damage)
}

// explainFailure returns the failure with which the turn ends. Any other error repeats the step: a host that is cut off without damage
// cannot tell a bad update from a partition, in which its services are unhealthy too.
func (t *turn) explainFailure(ctx context.Context, cause error) error {
	if t.Journal.Failure != "" || t.Journal.Network.Stage == "" {
		return cause
	}
	if err := t.look(ctx); step.Retryable(err) {
		return err
	}
	if t.trialIs(boot.Failed) { // the damage of the trial boot was the kernel's, unless the fallback has it too
		t.Journal.Network.Damage = ""
	}
	if err := t.recordNetwork(ctx); step.Retryable(err) {
		return err
	}
	if t.needs.Pending || t.trialIs(boot.Failed) {
		return cause
	}
	if failure := t.networkFailure(); failure != nil || t.HasContact(ctx) {
		return cmp.Or(failure, cause)
	}
	if err := t.Start(ctx); step.Retryable(err) {
		return err
	}
	return step.Retry(fmt.Errorf("no member answers, so a partition may be the cause of this: %w", cause))
}
