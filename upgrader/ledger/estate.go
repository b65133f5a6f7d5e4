package ledger

import (
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/lease"
	"github.com/theseusd/theseus/store/fsm"
)

func (p *Picture) readEstate(v *fsm.View) (err error) {
	if p.Runs, err = v.Runs(); err != nil {
		return err
	}
	if p.Maintenances, err = v.Maintenances(); err != nil {
		return err
	}
	if p.Labels, err = v.Labels(); err != nil {
		return err
	}
	if err := p.readHolds(v); err != nil {
		return err
	}
	p.Restarting, err = v.Restarting()
	return err
}

// OldestMaintenance returns the maintenance that messages name if any one is in the way, or nil.
func (p Picture) OldestMaintenance() *model.Maintenance {
	if len(p.Maintenances) == 0 {
		return nil
	}
	return &p.Maintenances[0]
}

// MaintenanceOf returns a member's maintenance, or nil.
func (p Picture) MaintenanceOf(id string) *model.Maintenance {
	for _, m := range p.Maintenances {
		if m.Member == id {
			return &m
		}
	}
	return nil
}

// Estate returns the records that the rule for leases reads.
func (p Picture) Estate() lease.Estate {
	runs := p.Runs
	if p.Release != nil && p.Release.Turn != nil {
		runs = p.RunsAndRelease()
	}
	return lease.Estate{Members: p.Members, Labels: p.Labels, Runs: runs, Maintenances: p.Maintenances, Restarting: p.Restarting,
		Attempts: p.ServiceData.Attempts, Level11: true, Level12: true, Level13: true}
}
