package turn

import (
	"context"
	"maps"
	"slices"
	"strings"

	"github.com/theseusd/theseus/host/condition"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/patch"
	"github.com/theseusd/theseus/upgrader/agent"
	"github.com/theseusd/theseus/upgrader/agent/step"
)

// refuseBadBoot returns a failure if the host would not come back whole from a reboot that takes out the services in out.
// It waits for the end of mounts that a person or a script has made, such as a backup's snapshot. The services run meanwhile.
func (t *turn) refuseBadBoot(ctx context.Context, out agent.Scope) error {
	waited := false
	err := t.Await(ctx, t.Options.Deadline, "its mounts", func() (bool, error) {
		final, err := t.checkBoot(ctx)
		if final {
			return true, err
		}
		waited = true
		return false, t.StartIfClosed(ctx, err)
	})
	if err != nil || !waited {
		return err
	}
	return t.AwaitGate(ctx, out)
}

func (t *turn) checkBoot(ctx context.Context) (final bool, err error) {
	found, err := t.agent.bootFindings(ctx)
	if err != nil {
		return true, step.FinalIfRefused(err)
	}
	refused := agent.Refusals(found, t.Options)
	if len(refused) == 0 {
		return true, nil
	}
	why := step.Failure("it was not rebooted, because " + strings.Join(refused, "; "))
	others := slices.DeleteFunc(found, func(f model.Finding) bool { return f.Name == patch.FindingMounts })
	if len(agent.Refusals(others, t.Options)) > 0 {
		return true, why
	}
	now, err := t.System.Condition(ctx)
	if err != nil {
		return true, step.FinalIfRefused(err)
	}
	return now.FstabFails(), why
}

// forgetEndedMounts takes the mounts that were made by hand out of the baseline, so that the reboot is not blamed for
// their end. They have passed refuseBadBoot only if they are gone, unless the operator expects them back.
func (t *turn) forgetEndedMounts() error {
	b, err := t.agent.baselines.Read()
	if err != nil || b.Turn == "" || slices.Contains(t.Options.Ignore, patch.FindingMounts) {
		return err
	}
	maps.DeleteFunc(b.Before.Mounts, func(_ string, m condition.Mount) bool { return m.ByHand })
	return t.agent.baselines.Write(b)
}
