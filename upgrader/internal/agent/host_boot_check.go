package agent

import (
	"context"
	"maps"
	"slices"
	"strings"

	"github.com/theseusd/theseus/internal/host/condition"
	"github.com/theseusd/theseus/internal/service/pass"
	"github.com/theseusd/theseus/model"
)

// refuseBadBoot returns a failure if the host would not come back whole from a reboot that takes out the services in out.
// It waits for the end of mounts that a person or a script has made, such as a backup's snapshot. The services run meanwhile.
func (t *hostTurn) refuseBadBoot(ctx context.Context, out scope) error {
	waited := false
	err := t.await(ctx, t.options.Deadline, "its mounts", func() (bool, error) {
		final, err := t.checkBoot(ctx)
		if final {
			return true, err
		}
		waited = true
		return false, t.startIfClosed(ctx, err)
	})
	if err != nil || !waited {
		return err
	}
	return t.awaitGate(ctx, out)
}

func (t *hostTurn) checkBoot(ctx context.Context) (final bool, err error) {
	found, err := t.bootFindings(ctx)
	if err != nil {
		return true, finalIfRefused(err)
	}
	refused := refusals(found, t.options)
	if len(refused) == 0 {
		return true, nil
	}
	why := failure("it was not rebooted, because " + strings.Join(refused, "; "))
	others := slices.DeleteFunc(found, func(f model.Finding) bool { return f.Name == pass.FindingMounts })
	if len(refusals(others, t.options)) > 0 {
		return true, why
	}
	now, err := t.System.Condition(ctx)
	if err != nil {
		return true, finalIfRefused(err)
	}
	return now.FstabFails(), why
}

// forgetEndedMounts takes the mounts that were made by hand out of the baseline, so that the reboot is not blamed for
// their end. They have passed refuseBadBoot only if they are gone, unless the operator expects them back.
func (t *hostTurn) forgetEndedMounts() error {
	b, err := t.readBaseline()
	if err != nil || b.Turn == "" || slices.Contains(t.options.Ignore, pass.FindingMounts) {
		return err
	}
	maps.DeleteFunc(b.Before.Mounts, func(_ string, m condition.Mount) bool { return m.ByHand })
	return t.writeBaseline(b)
}
