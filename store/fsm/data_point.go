package fsm

import (
	"slices"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/manifest"
	"github.com/theseusd/theseus/model/service"
	"github.com/theseusd/theseus/model/service/outage"
)

// This file keeps the points of no return of the services' data. A host that comes with an older version is held.

// addPoints replaces the earlier points of the same clusters.
func addPoints(d *model.ServiceData, points []model.DataPoint) {
	for _, p := range points {
		d.Points = slices.DeleteFunc(d.Points, func(old model.DataPoint) bool {
			return old.Service == p.Service && old.Cluster == p.Cluster
		})
		d.Points = append(d.Points, p)
	}
}

// passPoints is called for an upgrade whose offline migrations can no longer be undone.
func passPoints(e entry, u *model.Upgrade) error {
	if u.Outage == nil || !u.Outage.Observed {
		return nil
	}
	estate, err := NewView(e.tx).Brief().estate()
	if err != nil {
		return err
	}
	return changeServiceData(e, func(d *model.ServiceData) error {
		addPoints(d, outage.Points(u.Outage, estate.Members))
		return nil
	})
}

// passContractPoint is called for an attempt that may have changed data. A contract migration removes what earlier
// versions need.
func passContractPoint(e entry, j model.Job, cluster string) error {
	if j.Migration.Phase != model.Contract {
		return nil
	}
	s := j.OfService()
	return changeServiceData(e, func(d *model.ServiceData) error {
		addPoints(d, []model.DataPoint{{Service: s.Service, Cluster: cluster, Version: s.Version}})
		return nil
	})
}

// dropPointsAbove drops the points that would bar the old version of an outage, if an operator has restored its data.
func dropPointsAbove(e entry, o *model.Outage) error {
	if !o.Observed || !o.Restored {
		return nil
	}
	return changeServiceData(e, func(d *model.ServiceData) error {
		d.Points = slices.DeleteFunc(d.Points, func(p model.DataPoint) bool {
			return slices.ContainsFunc(o.Instances, func(in model.OutageInstance) bool {
				return in.Service == p.Service && in.Cluster == p.Cluster && manifest.Lower(in.From, p.Version)
			})
		})
		return nil
	})
}

// dropReleasedPoints is called after a member's report. It drops the points of a cluster whose last instance that
// member has released, as an operator does to restore an old version with its data. A removed host drops none.
func dropReleasedPoints(e entry, before model.Member) error {
	v := NewView(e.tx).Brief()
	d, err := v.ServiceData()
	if err != nil || len(d.Points) == 0 {
		return err
	}
	now, err := v.Member(before.ID)
	if err != nil {
		return err
	}
	released := func(p model.DataPoint) bool {
		in := before.Instance(p.Service)
		return in != nil && in.Cluster == p.Cluster && now.Instance(p.Service) == nil
	}
	if !slices.ContainsFunc(d.Points, released) {
		return nil
	}
	estate, err := v.estate()
	if err != nil {
		return err
	}
	return changeServiceData(e, func(d *model.ServiceData) error {
		d.Points = slices.DeleteFunc(d.Points, func(p model.DataPoint) bool {
			return released(p) && !service.HasCluster(p.Service, p.Cluster, estate.Members)
		})
		return nil
	})
}
