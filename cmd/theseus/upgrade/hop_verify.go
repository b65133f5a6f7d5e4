package upgrade

import (
	"fmt"
	"slices"
	"time"

	"github.com/theseusd/theseus/internal/os/sleep"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/staging/catalog"
)

// settleLimit is how long a failing verification is retried, since a member may just be restarting.
const settleLimit = 30 * time.Second

// verifyFirst verifies the cluster before the first hop. A problem found only after that hop would stop the
// path, possibly too late for a rollback.
func (j *multiHop) verifyFirst() error {
	first := j.hops[0].Item
	return j.settle(first, "before the first hop", "nothing was changed; repair the cluster and repeat this command", first.Services)
}

// verify verifies the cluster after the hop to a package.
func (j *multiHop) verify(it catalog.Item) error {
	remedy := "repair the cluster and repeat this command; `" + commandOn(it, "status") + "` shows whether a rollback is still possible"
	return j.settle(it, "on "+it.Version, remedy, nil)
}

// settle repeats `theseus system upgrade verify` until it passes, for at most settleLimit. For the services
// in next, it tolerates hosts that differ in version and files.
func (j *multiHop) settle(it catalog.Item, when, remedy string, next []catalog.Service) error {
	ctx, announced := j.c.Context(), false
	api := j.api
	if it.OfServices() { // other teams may deploy meanwhile
		api = api.ForUpgrade(it.Services[0].Name)
	}
	for until := time.Now().Add(settleLimit); ; {
		var report model.VerifyReport
		err := api.Verify(ctx, &report)
		var problems []string
		for _, f := range report.Findings {
			awaited := f.Name == model.FindingMigrating // by the completion, or by the next hop
			if !awaited && !ignored(f, j.o.Ignore) && !isVersionSkew(f, next) {
				problems = append(problems, f.Name+": "+f.String())
			}
		}
		switch late := time.Now().After(until); {
		case err == nil && len(problems) == 0:
			return j.app.Tell(nil, "verified the cluster %s", when)
		case err != nil && (late || !transient(err)):
			return err
		case late:
			return &model.Problem{Kind: model.Refused, Messages: slices.Insert(problems, 0, "the cluster failed its verification "+when+": "+remedy)}
		case err != nil:
			problems = []string{err.Error()}
		}
		if !announced {
			announced = true
			j.write(fmt.Sprintf("waiting up to %s for the cluster to pass its verification; found %s, such as: %s", settleLimit, model.Counted(len(problems), "problem"), problems[0]))
		}
		if err := sleep.OrErr(ctx, 4*pollEvery); err != nil {
			return err
		}
	}
}

// ignored reports whether --ignore accepts a finding. The preflight check of a start reports drift under
// "issues".
func ignored(f model.Finding, names []string) bool {
	return slices.Contains(names, f.Name) || (f.Name == model.FindingIssue || f.Name == model.FindingDrift) && slices.Contains(names, "issues")
}

// isVersionSkew reports whether a finding only says that a host runs another package of one of these
// services.
func isVersionSkew(f model.Finding, services []catalog.Service) bool {
	return (f.Name == model.FindingVersion || f.Name == model.FindingImage) &&
		slices.ContainsFunc(services, func(s catalog.Service) bool { return s.Name == f.Service })
}
