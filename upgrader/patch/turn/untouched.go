package turn

import (
	"context"
	"maps"
	"slices"

	"github.com/theseusd/theseus/upgrader/agent/local"
)

// untouched returns the services that the patch leaves running.
func (t *turn) untouched() []string {
	if t.work.Reboot || len(t.work.Packages) == 0 {
		return nil
	}
	return without(t.needs.Services, t.work.Restart)
}

// failedChecks describes the untouched services that would not start again, by name.
func (t *turn) failedChecks(ctx context.Context) (map[string]string, error) {
	failures := map[string]string{}
	for _, service := range t.untouched() {
		found, err := t.agent.checkFindings(ctx, []string{service})
		if err != nil {
			return nil, err
		}
		if len(found) > 0 {
			failures[service] = found[0].What
		}
	}
	return failures, nil
}

// checkUntouched adds a warning for each failed check. One that had passed before the turn of a first host holds the others.
func (t *turn) checkUntouched(ctx context.Context) error {
	failures, err := t.failedChecks(ctx)
	if err != nil || len(failures) == 0 {
		return err
	}
	b, err := t.agent.baselines.Read()
	if err != nil {
		return err
	}
	for _, service := range slices.Sorted(maps.Keys(failures)) {
		t.work.Warnings = local.AppendMissing(t.work.Warnings, failures[service])
		if slices.Contains(b.Ready, service) {
			b.Unready = local.AppendMissing(b.Unready, service)
		}
	}
	if len(b.Unready) == 0 {
		return nil
	}
	return t.keepBaseline(ctx, b)
}
