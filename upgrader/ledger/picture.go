package ledger

import (
	"errors"
	"maps"
	"slices"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/lease"
	"github.com/theseusd/theseus/model/release"
	"github.com/theseusd/theseus/store/fsm"
)

// Picture is a consistent snapshot of the runs and their context. Code that handles one run takes it as an argument.
// Pictures share their lists and maps, so nobody may change those.
type Picture struct {
	Cluster    model.Cluster
	Members    map[string]model.Member
	Labels     map[string]model.Labels // by member ID
	Restarting string                  // see fsm.View.Restarting

	Staging *model.Staging
	Runs    []*model.Upgrade      // that of Staged, and then the others, newest first
	Release *model.Upgrade        // the last finished upgrade of Theseus, if it has left Runs
	Parked  []model.Upgrade       // finished upgrades of services that a host has yet to catch up with
	Past    []model.Upgrade       // ended upgrades; loaded only by WithPast
	Jobs    map[string]*model.Job // the current migration jobs of Runs and Release, by the ID of the run

	Maintenances []model.Maintenance // oldest first
	Preparations []model.Preparation
	LeftDown     []model.LeftDown

	Holds     lease.HoldRecord
	Approving []model.PatchSchedule // the schedules that require approval

	Migrations  model.MigrationRecord
	ServiceData model.ServiceData

	// The following fields are only for display.
	Unable   map[string]string       // by ID, why a member cannot work
	NoLeader string                  // why this member knows no leader, or ""
	Former   map[string]model.Member // Members and the removed members of some runs; see Shown
	LeftOut  model.LeftOutReasons    // see ReadLeftOut
	Troubles fsm.Troubles
	Calls    []model.OperatorCall // why patching needs a person
}

// Outages returns the outages of the runs, and those that earlier packages have left.
func (p Picture) Outages() []model.Outage {
	all := slices.Clone(p.ServiceData.Outages)
	for _, up := range p.Runs {
		if up.Outage != nil {
			all = append(all, *up.Outage)
		}
	}
	return all
}

// Preparation returns a service's preparation, or the zero value.
func (p Picture) Preparation(service string) model.Preparation {
	for _, prep := range p.Preparations {
		if prep.Service == service {
			return prep
		}
	}
	return model.Preparation{}
}

// JobAtWork returns an upgrade's migration job that is running or awaits an operator, or nil.
func JobAtWork(v *fsm.View, up *model.Upgrade) (*model.Job, error) {
	if up == nil || up.Job == "" {
		return nil, nil
	}
	j, err := v.Job(up.Job)
	if errors.Is(err, fsm.ErrNotFound) {
		return nil, nil
	}
	return &j, err
}

// Only returns p with only the members for which answered is true.
func (p Picture) Only(answered map[string]bool) Picture {
	p.Members = maps.Clone(p.Members)
	maps.DeleteFunc(p.Members, func(id string, _ model.Member) bool { return !answered[id] })
	return p
}

// Without returns p without the members with these IDs.
func (p Picture) Without(ids ...string) Picture {
	p.Members = maps.Clone(p.Members)
	for _, id := range ids {
		delete(p.Members, id)
	}
	return p
}

// ByID indexes members by ID.
func ByID(members []model.Member) map[string]model.Member {
	all := make(map[string]model.Member, len(members))
	for _, m := range members {
		all[m.ID] = m
	}
	return all
}

// Mixed reports whether members run different images.
func (p Picture) Mixed() bool {
	images := map[string]bool{}
	for _, m := range p.Members {
		images[m.Image] = true
	}
	return len(images) > 1
}

// Above reports whether a member's version is newer than the cluster version.
func (p Picture) Above(m model.Member) bool { return release.Older(p.Cluster.Version, m.Version) }

// Origin returns the binary that a rollback of the next upgrade would restore on m. That is m's current
// binary, unless an uncompleted upgrade left it above the cluster version.
func (p Picture) Origin(m model.Member) (version, image string) {
	if p.Above(m) {
		if up := BroughtBy(p.Past, m); up != nil && up.Member(m.ID).Image != "" {
			row := up.Member(m.ID)
			return row.From, row.Image
		}
	}
	return m.Version, m.Image
}

// RolledBack reports whether a member runs a build above the cluster version that it was once reverted from,
// as after its host was restored from a snapshot. p.Past must be loaded.
func (p Picture) RolledBack(m model.Member) bool {
	up := BroughtBy(p.Past, m)
	return p.Above(m) && up != nil && (up.Back == model.BackDone || up.Member(m.ID).Step == model.StepReverted)
}

// BroughtBy returns the last uncompleted upgrade that left m on a different image than it started
// with, or nil.
func BroughtBy(past []model.Upgrade, m model.Member) *model.Upgrade {
	i := slices.IndexFunc(past, func(u model.Upgrade) bool {
		row := u.Member(m.ID)
		return !u.Completed && row != nil && row.Image != m.Image && u.Archive.RunsOn(m)
	})
	if i < 0 {
		return nil
	}
	return &past[i]
}

// Read builds a Picture from a view.
func Read(v *fsm.View) (p Picture, err error) {
	if p.Cluster, err = v.Cluster(); err != nil {
		return p, err
	}
	members, err := v.Members()
	if err != nil {
		return p, err
	}
	p.Members = ByID(members)
	if p.Staging, err = v.Staging(); err != nil {
		return p, err
	}
	if err := p.readEstate(v); err != nil {
		return p, err
	}
	if p.Release, err = v.Release(); err != nil {
		return p, err
	}
	if p.Parked, err = v.Parked(); err != nil {
		return p, err
	}
	if p.Preparations, err = v.Preparations(); err != nil {
		return p, err
	}
	if p.Migrations, err = v.MigrationRecord(); err != nil {
		return p, err
	}
	if p.ServiceData, err = v.ServiceData(); err != nil {
		return p, err
	}
	if p.LeftDown, err = v.LeftDown(); err != nil {
		return p, err
	}
	err = p.readJobs(v)
	return p, err
}

func (p *Picture) readJobs(v *fsm.View) error {
	p.Jobs = map[string]*model.Job{}
	for _, up := range p.RunsAndRelease() {
		j, err := JobAtWork(v, up)
		if err != nil {
			return err
		}
		if j != nil {
			p.Jobs[up.ID] = j
		}
	}
	return nil
}

// Named returns the member with that ID or name.
func (p Picture) Named(text string) (model.Member, bool) {
	if m, known := p.Members[text]; known {
		return m, true
	}
	for _, m := range p.Members {
		if m.Name == text {
			return m, true
		}
	}
	return model.Member{}, false
}
