package fsm

import (
	"slices"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/kind"
	"github.com/theseusd/theseus/model/service"
)

// This file keeps the list of the services' unfinished migrations. The data itself is the record of the finished ones.

var keyServiceData = []byte("service-data")

// ServiceData returns the open attempts and the owed migrations. It is the zero value below DataLevel.
func (v *View) ServiceData() (model.ServiceData, error) {
	d, _, err := get[model.ServiceData](v.tx, bucketRecords, keyServiceData)
	return d, err
}

func changeServiceData(e entry, change func(*model.ServiceData) error) error {
	d, err := NewView(e.tx).ServiceData()
	if err != nil {
		return err
	}
	if err := change(&d); err != nil {
		return err
	}
	if len(d.Attempts)+len(d.Owed)+len(d.Outages)+len(d.Points) == 0 {
		return e.drop(bucketRecords, keyServiceData)
	}
	return e.put(bucketRecords, keyServiceData, d)
}

func dropOwed(e entry, which func(model.OwedMigration) bool) error {
	return changeServiceData(e, func(d *model.ServiceData) error {
		d.Owed = slices.DeleteFunc(d.Owed, which)
		return nil
	})
}

func putOwed(e entry, o model.OwedMigration) error {
	return changeServiceData(e, func(d *model.ServiceData) error {
		d.Owed = slices.DeleteFunc(d.Owed, func(old model.OwedMigration) bool {
			return old.Service == o.Service && old.Name == o.Name && old.Cluster == o.Cluster
		})
		d.Owed = append(d.Owed, o)
		return nil
	})
}

// owe records that these clusters still need a migration of a package.
func owe(e entry, a model.Archive, m model.Migration, clusters []string) error {
	b := a.Build(m.Service)
	if b == nil {
		return ErrInvalid
	}
	for _, cluster := range clusters {
		owed := model.OwedMigration{Name: m.Name, Phase: m.Phase, Service: b.Name, Version: b.Version, Image: b.Image,
			Cluster: cluster}
		if err := putOwed(e, owed); err != nil {
			return err
		}
	}
	return nil
}

// settleOwed records the success of an attempt. It also counts for a cluster that is no longer known by its name.
func settleOwed(e entry, a model.Attempt) error {
	estate, err := NewView(e.tx).estate()
	if err != nil {
		return err
	}
	return dropOwed(e, func(o model.OwedMigration) bool {
		if o.Service != a.Service || o.Name != a.Name {
			return false
		}
		return o.Cluster == a.Cluster || !service.HasCluster(o.Service, o.Cluster, estate.Members)
	})
}

// forgetDropped drops the owed migrations that a completed upgrade no longer declares. Its operator has accepted that.
func forgetDropped(e entry, u *model.Upgrade) error {
	v := NewView(e.tx)
	d, err := v.ServiceData()
	if err != nil || len(d.Owed) == 0 || !kind.StoresPackage(u.Archive) {
		return err
	}
	estate, err := v.estate()
	if err != nil {
		return err
	}
	dropped := service.DroppedMigrations(u, estate.Members, d.Owed)
	return dropOwed(e, func(o model.OwedMigration) bool { return slices.Contains(dropped, o) })
}

// leaveMigrations is called for an upgrade that leaves the record. If a host stays on its version, the migrations that
// have not run are owed. A job that is at work goes on by itself.
func leaveMigrations(e entry, u *model.Upgrade) error {
	b, err := behaviourIn(e.tx)
	if err != nil || !b.migratesServices || !u.OfServices() || len(u.Archive.Migrations) == 0 {
		return err
	}
	j, some, err := serviceJobOf(e, u.Job)
	if err != nil {
		return err
	}
	u.Job = ""
	if some && j.State == model.JobFailed {
		if err := dismissServiceJob(e, j.ID, "the upgrade was unstaged", false); err != nil {
			return err
		}
	}
	if !slices.ContainsFunc(u.Members, func(row model.Progress) bool { return !lags(row) }) {
		return nil
	}
	estate, err := NewView(e.tx).estate()
	if err != nil {
		return err
	}
	for _, m := range u.Archive.Migrations {
		if slices.Contains(u.Migrated, m.Name) || slices.Contains(u.Deferred, m.Name) {
			continue
		}
		u.Deferred = append(u.Deferred, m.Name)
		if m.Name == j.Action { // its job has recorded what it owes
			continue
		}
		var clusters []string
		for _, c := range service.Clusters(u, m.Service, estate.Members) {
			if c.InRun {
				clusters = append(clusters, c.Cluster)
			}
		}
		if err := owe(e, u.Archive, m, clusters); err != nil {
			return err
		}
	}
	return nil
}
