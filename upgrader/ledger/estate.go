package ledger

import (
	"context"
	"slices"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/lease"
	"github.com/theseusd/theseus/model/target"
	"github.com/theseusd/theseus/store/fsm"
)

func (p *Picture) readEstate(v *fsm.View) error {
	runs, err := v.Runs()
	if err != nil {
		return err
	}
	if len(runs) > 0 {
		p.Upgrade = runs[0]
		p.Others = append(p.Others, runs[1:]...)
	}
	maintenances, err := v.Maintenances()
	if err != nil {
		return err
	}
	if len(maintenances) > 0 {
		p.Maintenance = &maintenances[0]
		p.MoreMaintenances = append(p.MoreMaintenances, maintenances[1:]...)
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

// Runs returns Upgrade, unless it is nil, and the other runs on record.
func (p Picture) Runs() []*model.Upgrade {
	if p.Upgrade == nil {
		return slices.Clone(p.Others)
	}
	return append([]*model.Upgrade{p.Upgrade}, p.Others...)
}

// For returns p with up as its Upgrade, and the remaining runs as Others. Code that handles one run takes such a
// Picture. up may be nil, or a run that is not on record.
func (p Picture) For(up *model.Upgrade) Picture {
	p.Others = slices.DeleteFunc(p.Runs(), func(other *model.Upgrade) bool { return up != nil && other.ID == up.ID })
	p.Upgrade = up
	if up != nil && up.Job == "" {
		p.Job = nil
	}
	return p
}

// ForLateMembers returns p with all keyed runs among Others, so that they do not hide the release from Record.
func (p Picture) ForLateMembers() Picture {
	if fsm.Keyed(p.Cluster.Level, p.Upgrade) {
		return p.For(nil)
	}
	return p
}

// Targeted returns p for the run that ctx names. It returns p itself if ctx names none of the runs on record.
func (p Picture) Targeted(ctx context.Context) Picture {
	for _, up := range p.Runs() {
		if !target.Names(target.Name(ctx), up) {
			continue
		}
		if fsm.Keyed(p.Cluster.Level, up) && !up.Completed {
			p.Staging = nil // the upload does not replace this run
		}
		return p.For(up)
	}
	return p
}

// Maintenances returns all maintenances, oldest first.
func (p Picture) Maintenances() []model.Maintenance {
	if p.Maintenance == nil {
		return nil
	}
	return append([]model.Maintenance{*p.Maintenance}, p.MoreMaintenances...)
}

// MaintenanceOf returns a member's maintenance, or nil.
func (p Picture) MaintenanceOf(id string) *model.Maintenance {
	for _, m := range p.Maintenances() {
		if m.Member == id {
			return &m
		}
	}
	return nil
}

// Estate returns the records that the rule for leases reads.
func (p Picture) Estate() lease.Estate {
	runs := p.Runs()
	if p.Release != nil && p.Release.Turn != nil && p.Release != p.Upgrade {
		runs = append(runs, p.Release)
	}
	return lease.Estate{Members: p.Members, Labels: p.Labels, Runs: runs, Maintenances: p.Maintenances(), Restarting: p.Restarting,
		Level11: true, Level12: true}
}
