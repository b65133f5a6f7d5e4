package fsm

import (
	"slices"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/kind"
	"github.com/theseusd/theseus/model/manifest"
	"github.com/theseusd/theseus/model/service"
)

// This file starts a return to an earlier release, and records the changes of data that bar one.

// OpServiceReturn stages and starts a return. Its body is a ServiceRestart.
const OpServiceReturn Op = "service.return"

func returnService(e entry, c ServiceRestart) error {
	u := c.Upgrade
	if !kind.Ships(u.Archive) || !u.Archive.Return || len(u.Archive.Migrations) > 0 || u.Phase != model.PhaseStaged {
		return ErrInvalid
	}
	if _, err := mayAddRun(e, &u, c.Beside); err != nil {
		return err
	}
	return addRun(e, u, c.Note)
}

// beginReturn is called at each start of a return. It refuses one that a migration has overtaken, and suspends the others.
func beginReturn(e entry, u *model.Upgrade) error {
	v := NewView(e.tx).Brief()
	d, err := v.ServiceData()
	if err != nil {
		return err
	}
	releases, err := v.ServiceReleases(u.Archive.Service)
	if err != nil {
		return err
	}
	instances, members, err := releaseInstances(e, u)
	if err != nil {
		return err
	}
	fits := service.FirstMisfit(u, releases, members) == ""
	isAllowed := fits || slices.Contains(u.Options.Ignore, model.IgnoreData)
	if !isAllowed || d.Attempting(u.Archive) || u.Outage != nil {
		return ErrConflict
	}
	if !fits {
		assumeRestore(e, u, instances)
	}
	if err := suspendJobs(e, u.Archive, instances); err != nil {
		return err
	}
	return changeServiceData(e, func(d *model.ServiceData) error {
		d.Points = slices.DeleteFunc(d.Points, func(p model.DataPoint) bool { // it would hold the instances
			return uses(instances, p.Service, p.Cluster) && manifest.Lower(u.Archive.Build(p.Service).Version, p.Version)
		})
		return nil
	})
}

// assumeRestore keeps the later version off data that the operator may have restored. A revert may start that version only while
// it still serves, so there is no soak.
func assumeRestore(e entry, u *model.Upgrade, instances []model.Instance) {
	u.Options.Soak, u.Options.Hold = 0, false
	if u.NoReturn == nil && !slices.ContainsFunc(instances, func(in model.Instance) bool { return in.Healthy }) {
		u.NoReturn = &model.NoReturn{At: e.at, Reason: "the data may have been restored, and " + u.From + " does not serve from it"}
	}
}

func uses(instances []model.Instance, service, cluster string) bool {
	return slices.ContainsFunc(instances, func(in model.Instance) bool { return in.Service == service && in.InCluster(cluster) })
}

// suspendJobs cancels the migrations that wait to work on the data of some instances. They stay owed.
func suspendJobs(e entry, to model.Archive, instances []model.Instance) error {
	all, err := jobsIn(e.tx)
	if err != nil {
		return err
	}
	for _, j := range all {
		s := j.OfService()
		isConcerned := func(t model.MigrationTarget) bool { return uses(instances, s.Service, t.Cluster) }
		if s == nil || j.State.Over() || !slices.ContainsFunc(s.Clusters, isConcerned) {
			continue
		}
		if err := dismissServiceJob(e, j.ID, "suspended by the return to "+to.Title(), false); err != nil {
			return err
		}
	}
	return nil
}

// irreversibleStep describes what an upgrade has done, outside of attempts, that earlier releases need not survive. It returns
// "" if there is nothing.
func irreversibleStep(u *model.Upgrade) string {
	switch {
	case u.NoReturn != nil:
		return kind.Of(u).Name(u.Archive) + " has passed its point of no return (" + u.NoReturn.Reason + ")"
	case u.Outage == nil:
		return ""
	case u.Outage.Unknown:
		return "there was an outage that is not on record"
	}
	for _, c := range u.Outage.Begun {
		if c.Attempt == "" {
			return "the offline migration " + c.Name + " of " + u.Archive.Title() + " has run"
		}
	}
	return ""
}

// noteIrreversible records a change in all clusters of an upgrade.
func noteIrreversible(e entry, u *model.Upgrade, change string) error {
	instances, _, err := releaseInstances(e, u)
	if err != nil || len(instances) == 0 {
		return err
	}
	for _, b := range u.Archive.Services {
		err := noteChange(e, b.Name, change, backupOf(u, b.Name), func(_ model.Archive, d model.ReleaseData) bool {
			return d.Service == b.Name && (d.Cluster == "" || uses(instances, d.Service, d.Cluster))
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// noteAttempt records an attempt that may have changed data. j is its job, or the zero value if a restore has deleted that.
// No return begins while an attempt is open, so its end is early enough, and only then is it known whether it had work to do.
func noteAttempt(e entry, a model.Attempt, j model.Job) error {
	v := NewView(e.tx).Brief()
	estate, err := v.estate()
	if err != nil {
		return err
	}
	change, backup := "the migration "+a.Name+" has run", ""
	isServing := false
	if s := j.OfService(); s != nil {
		phase := j.Migration.Phase
		isServing = phase == model.Expand || phase == model.Migrate
		change = "the " + string(phase) + " migration " + a.Name + " of " + s.Service + " " + s.Version + " has run"
		u, err := v.Run(j.Migration.Upgrade)
		if err != nil {
			return err
		}
		backup = backupOf(u, a.Service)
		if backup != "" && phase == model.Contract { // its host has made a later one
			backup = "the one on " + a.Host + " with the reason contract in `theseus service show " + a.Service + "`"
		}
	}
	return noteChange(e, a.Service, change, backup, func(release model.Archive, d model.ReleaseData) bool {
		isOwn := release.Build(a.Service) != nil && release.Build(a.Service).Image == a.Image
		promised := !a.Undo && (isOwn || isServing && slices.Contains(d.Next, a.Image))
		isElsewhere := d.Cluster != a.Cluster && d.Cluster != "" && a.Cluster != "" && service.HasCluster(a.Service, d.Cluster, estate.Members)
		return !promised && !isElsewhere
	})
}

// noteChange records a change in the releases of every package that has had a service, wherever bars says so. The first
// change stays, because its backup is the nearest to the release.
func noteChange(e entry, name, change, backup string, bars func(model.Archive, model.ReleaseData) bool) error {
	releases, err := NewView(e.tx).ServiceReleases(name)
	if err != nil {
		return err
	}
	releases = slices.CompactFunc(releases, func(a, b model.ServiceRelease) bool { return a.Archive.Service == b.Archive.Service })
	for _, newest := range releases {
		err := changeReleases(e, newest.Archive.Service, func(all []model.ServiceRelease) []model.ServiceRelease {
			for _, r := range all {
				for i, d := range r.Data {
					if d.Change == "" && bars(r.Archive, d) {
						r.Data[i].Change, r.Data[i].Backup = change, backup
					}
				}
			}
			return all
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// backupOf names the place of an upgrade's backup of a service, or else of its first backup. It returns "" if there is none,
// or if u is nil.
func backupOf(u *model.Upgrade, service string) string {
	if u == nil || len(u.ServiceBackups) == 0 {
		return ""
	}
	i := slices.IndexFunc(u.ServiceBackups, func(b model.ServiceBackup) bool { return b.Service == service })
	b := u.ServiceBackups[max(i, 0)]
	return b.Path + " on " + b.Member
}
