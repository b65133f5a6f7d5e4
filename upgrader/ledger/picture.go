package ledger

import (
	"errors"
	"maps"
	"slices"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/policy"
)

// Picture is the record and what stands around it, as of one moment.
type Picture struct {
	Cluster  model.Cluster
	Members  map[string]model.Member
	Staging  *model.Staging
	Upgrade  *model.Upgrade
	Release  *model.Upgrade    // the last one that finished, unstaged since
	Job      *model.Job        // of the migration at work for the record
	Unable   map[string]string // members that cannot do their part now, by id, with the reason; for people only
	NoLeader string            // why this member knows no leader, or ""; for people only
	Past     []model.Upgrade   // upgrades that have ended, when a member is off the plan; for people only

	Parked []model.Upgrade // finished upgrades of services that a host has yet to follow
	whole  *Picture        // what Subject made this one from
}

// Record is the upgrade that the loop acts on: the one people deal with, or the
// release that runs, for members that lag behind.
func (p Picture) Record() *model.Upgrade {
	if p.Upgrade == nil && p.Staging == nil {
		return p.Release
	}
	return p.Upgrade
}

// ByID is the upgrade on record with that id, or nil.
func (p Picture) ByID(id string) *model.Upgrade {
	for _, up := range []*model.Upgrade{p.Upgrade, p.Release} {
		if up != nil && up.ID == id {
			return up
		}
	}
	return nil
}

// JobAtWork is the job of the migration that is at work for an upgrade, or waits
// for a person.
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

// Only is p with the members that answered; this one always does.
func (p Picture) Only(answered map[string]bool) Picture {
	p.Members = maps.Clone(p.Members)
	maps.DeleteFunc(p.Members, func(id string, _ model.Member) bool { return !answered[id] })
	return p
}

// Without is p but for the members with these ids.
func (p Picture) Without(ids ...string) Picture {
	p.Members = maps.Clone(p.Members)
	for _, id := range ids {
		delete(p.Members, id)
	}
	return p
}

// ByID are members by their id.
func ByID(members []model.Member) map[string]model.Member {
	all := map[string]model.Member{}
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

// Above reports whether a member runs a later version than the cluster is at.
func (p Picture) Above(m model.Member) bool { return policy.Older(p.Cluster.Version, m.Version) }

// Origin is what a member is to run after a rollback of the next upgrade: what it runs now,
// or what it ran before upgrades that were not completed brought it above the cluster.
func (p Picture) Origin(m model.Member) (version, image string) {
	if p.Above(m) {
		if up := BroughtBy(p.Past, m); up != nil && up.Member(m.ID).Image != "" {
			row := up.Member(m.ID)
			return row.From, row.Image
		}
	}
	return m.Version, m.Image
}

// RolledBack reports whether a member is above the cluster on a build that it was reverted from,
// as after its host was restored from a snapshot. It needs Past.
func (p Picture) RolledBack(m model.Member) bool {
	up := BroughtBy(p.Past, m)
	return p.Above(m) && up != nil && (up.Back == model.BackDone || up.Member(m.ID).Step == model.StepReverted)
}

// BroughtBy is the last upgrade that ended before its completion and left a member on an
// image which it did not run at first, or nil.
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

// Read is the picture that v has.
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
	if p.Upgrade, err = v.Upgrade(); err != nil {
		return p, err
	}
	if p.Release, err = v.Release(); err != nil {
		return p, err
	}
	if p.Parked, err = v.Parked(); err != nil {
		return p, err
	}
	p.Job, err = JobAtWork(v, p.Record())
	return p, err
}

// Named is the member of that id or name.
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
