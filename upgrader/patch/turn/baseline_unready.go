package turn

import (
	"context"
	"maps"
	"slices"

	"github.com/theseusd/theseus/host/condition"
	"github.com/theseusd/theseus/model/manifest"
	"github.com/theseusd/theseus/upgrader/agent/step"
)

// withChecks repeats the checks of some services, and adds their failures to the defects of now. A released service has none.
func (k *Keeper) withChecks(ctx context.Context, now condition.Condition, names []string) (condition.Condition, error) {
	if len(names) == 0 {
		return now, nil
	}
	services, err := k.Host.Services(ctx)
	if err != nil {
		return now, err
	}
	defects := map[string]string{} // other callers share those of now
	maps.Copy(defects, now.Defects)
	now.Defects = defects
	for _, s := range services {
		if !slices.Contains(names, s.Name) {
			continue
		}
		switch err := k.Command(ctx, s, manifest.Check); {
		case step.Retryable(err):
			return now, err
		case err != nil:
			defects["the check of "+s.Name] = s.Name + " is not ready for a restart: " + err.Error()
		}
	}
	return now, nil
}
