package migrate

import (
	"slices"
	"strings"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/kind"
	"github.com/theseusd/theseus/model/service"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/report"
	"github.com/theseusd/theseus/upgrader/rollout"
)

// carriedByService is Carried for the migrations of services. It takes the upgrade on record if that has begun, and
// otherwise the newest earlier one whose version the hosts still run.
func (r *Runner) carriedByService(p ledger.Picture, name string) (c fsm.JobMigrate, known bool, err error) {
	has := func(up *model.Upgrade) bool { return up.OfServices() && up.Archive.Migration(name) != nil }
	staged, err := upgradeWith(p, name)
	if err != nil {
		return c, true, err
	}
	if has(staged) && staged.Archive.Migration(name).AtStart {
		return c, true, refuseAtStart(*staged.Archive.Migration(name))
	}
	if has(staged) && staged.Runs > 0 {
		c, due := rollout.MigrationNow(staged, rollout.Observed{Members: p.Members, Owed: p.ServiceData.Owed}, name)
		if !due {
			return c, true, refuseEarly(staged, name)
		}
		if c.Service == nil {
			return c, true, refuseMixed(name)
		}
		c.Again = true
		return c, true, refuseServing(p, c)
	}
	past, err := fsm.Read(r.Records, (*fsm.View).History)
	if err != nil {
		return c, false, err
	}
	for _, up := range past {
		if !has(&up) {
			continue
		}
		known = true
		if m := up.Archive.Migration(name); m.AtStart {
			return c, true, refuseAtStart(*m)
		}
		for _, open := range p.Namesakes(up.Archive) {
			if open.Archive.Return && open.Status() == "working" {
				return c, true, model.Problemf(model.Conflict, "%s cannot run during %s", name, kind.Of(open).Name(open.Archive))
			}
		}
		if c, ok := repeatPast(p, &up, *up.Archive.Migration(name)); ok {
			return c, true, refuseServing(p, c)
		}
	}
	switch {
	case known:
		return c, true, refuseMixed(name)
	case has(staged):
		return c, true, refuseEarly(staged, name)
	}
	return c, false, nil
}

// upgradeWith returns the upgrade of services on record that has a migration, or nil. It prefers one that has begun. The name
// alone must never choose between two teams' data.
func upgradeWith(p ledger.Picture, name string) (found *model.Upgrade, err error) {
	for _, up := range p.Runs {
		switch {
		case !up.OfServices() || up.Archive.Migration(name) == nil:
		case found != nil && !found.Archive.SharesName(up.Archive):
			return nil, model.Problemf(model.Conflict, "both %s and %s have a migration %s: nothing was started; "+
				"resume the job of the one that you mean, which `theseus jobs list` shows", found.Archive.Title(), up.Archive.Title(), name)
		case found == nil, found.Runs == 0:
			found = up
		}
	}
	return found, nil
}

// repeatPast returns the command that runs a migration of an unstaged upgrade, in the clusters that have its version
// on every host.
func repeatPast(p ledger.Picture, up *model.Upgrade, m model.Migration) (c fsm.JobMigrate, ok bool) {
	job, _ := service.MigrationJob(up, m, p.Members, p.ServiceData.Owed)
	if job == nil {
		return c, false
	}
	job.Clusters = slices.DeleteFunc(job.Clusters, func(t model.MigrationTarget) bool {
		return len(service.Lagging(*job, t.Cluster, p.Members)) > 0
	})
	c = fsm.JobMigrate{Upgrade: up.ID, Action: m.Name, Phase: m.Phase, Service: job, Past: true}
	return c, len(job.Clusters) > 0
}

// refuseServing refuses to repeat an offline migration while an instance serves from its data.
func refuseServing(p ledger.Picture, c fsm.JobMigrate) error {
	if c.Phase != model.Offline {
		return nil
	}
	var ids []string
	for id, m := range p.Members {
		in := m.Instance(c.Service.Service)
		uses := func(t model.MigrationTarget) bool { return in.InCluster(t.Cluster) }
		if in != nil && in.Healthy && slices.ContainsFunc(c.Service.Clusters, uses) {
			ids = append(ids, id)
		}
	}
	if len(ids) == 0 {
		return nil
	}
	slices.SortFunc(ids, func(a, b string) int { return strings.Compare(p.Members[a].Name, p.Members[b].Name) })
	return model.Problemf(model.Conflict, "%s is an offline migration, and %s still serves on %s: "+
		"stop it on every host, run the migration, and start it again", c.Action, c.Service.Service, rollout.Names(ids, p.Members))
}

func refuseEarly(up *model.Upgrade, name string) error {
	return model.Problemf(model.Conflict, "%s is a migration of the upgrade to %s, and runs automatically %s: "+
		"`%s` shows the progress",
		name, up.Archive.Title(), report.Ripeness(up.Archive.Migration(name).Phase), kind.Command(up, "progress"))
}

func refuseAtStart(m model.Migration) error {
	return model.Problemf(model.Conflict, "%s has no run command, because %s converts its data when it starts: "+
		"stop it on every host, and start it on one first", m.Name, m.Service)
}

func refuseMixed(name string) error {
	return model.Problemf(model.Conflict, "%s cannot run now, because a host of its cluster has another version, or "+
		"an earlier migration is unfinished: see `theseus status`, "+
		"and upgrade every host with a package that has this migration", name)
}
