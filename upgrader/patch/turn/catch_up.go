package turn

import (
	"context"
	"time"

	"github.com/theseusd/theseus/host"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/patch"
)

// admittedAmong returns the updates in f that a catch-up may install.
func (a *Agent) admittedAmong(ctx context.Context, q planRequest, f host.Frozen) ([]model.PackageVersion, error) {
	if q.run == nil {
		return a.provenAmong(ctx, q.Scheduled.Schedule, f)
	}
	all, err := a.judgeOwn(q.run, patch.GroupUpdates(f.Packages, f.Sources))
	var changes []model.PackageChange
	for _, one := range all {
		if one.State.Admits() {
			changes = append(changes, one.Binaries...)
		}
	}
	return patch.WithheldFor(changes, f.Sources), err
}

// missedDownloads returns the frozen list of the last missed run that has a proven version which the archive no longer offers,
// or else none. The turn takes out the rest of that list.
func (a *Agent) missedDownloads(ctx context.Context, keep []string, q planRequest, none host.Frozen) (host.Frozen, error) {
	if err := a.proofs.Look(ctx); err != nil { // the lists have just been refreshed
		return none, err
	}
	run, err := ReadProofFacts(a.Records, time.Now(), func(f ProofFacts) (run string, err error) {
		rule, err := f.Rule(f.TermsOfRun(q.run))
		if err != nil {
			return "", err
		}
		h, err := f.Host(a.Self.ID)
		for _, o := range h.Offers {
			if o.Gone && o.Kept.Schedule == q.Scheduled.Schedule && rule.Judge(h.Platform, o).State == model.UpdateProven {
				run = max(run, o.Kept.Run)
			}
		}
		return run, err
	})
	if err != nil || run == "" {
		return none, err
	}
	return a.System.Freeze(ctx, run, keep, q.HostRun)
}
