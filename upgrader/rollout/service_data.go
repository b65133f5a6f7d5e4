package rollout

import (
	"fmt"
	"slices"
	"strings"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/service"
	"github.com/theseusd/theseus/store/fsm"
)

// The migrations of a service follow the rows of Theseus's own. This file has what differs: they run in each cluster of
// the service, and a cluster with hosts outside the run is left to the upgrade that brings those.

// serviceJob returns the command that creates the job of a service's migration, or that defers the migration.
func (v Situation) serviceJob(m model.Migration) fsm.JobMigrate {
	c := fsm.JobMigrate{Upgrade: v.U.ID, Action: m.Name, Phase: m.Phase, By: ByItself,
		Reason: "the upgrade to " + v.whole.Archive.Title()}
	job, deferred := service.MigrationJob(v.whole, m, v.Members, v.Owed)
	c.Service = job
	if len(deferred) > 0 {
		c.Deferred = &fsm.Deferral{Clusters: deferred}
	}
	var parts []string
	if c.Service != nil {
		parts = append(parts, fmt.Sprintf("begins, phase %s", m.Phase))
	}
	for _, cluster := range deferred {
		parts = append(parts, "is deferred in "+service.DataPlace(m.Service, cluster)+
			", until all of its hosts have the new version and the earlier migrations are done")
	}
	if len(parts) == 0 {
		parts = []string{"is left out, because no host of the run has " + m.Service}
	}
	c.Note = m.Name + ": " + strings.Join(parts, "; ")
	return c
}

// instancesArrived reports whether every instance in the run reports the new version. A finished row does not show
// that, since its host may have been restored.
func (v Situation) instancesArrived() bool {
	return !v.anyRow(func(p model.Progress) bool {
		u := v.unit(p)
		return !u.Released && !u.Arrived
	})
}

// mayRepeatOnHosts is mayRunMigration for a service. After a restore of its database, any phase may be needed again.
func (v Situation) mayRepeatOnHosts(m model.Migration) bool {
	if v.U.Phase != model.PhaseFinished || !v.allAtTarget() {
		return false
	}
	return m.Phase != model.Contract || v.U.Completed
}

// IsDeferred reports whether an upgrade leaves a migration to a later one.
func IsDeferred(u *model.Upgrade, name string) bool { return slices.Contains(u.Deferred, name) }
