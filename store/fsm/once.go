package fsm

import (
	"maps"
	"slices"

	"github.com/theseusd/theseus/internal/lists"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/kind"
	"github.com/theseusd/theseus/model/lease"
	"github.com/theseusd/theseus/model/service"
	"github.com/theseusd/theseus/model/spec"
)

// The commands that record a manifest's prepare, unprepare and finalize. Each of those runs once, on one host.
const (
	OpServicePrepare  Op = "service.prepare"
	OpServiceFinalize Op = "service.finalize"
)

// ServicePrepare is a compare-and-set on the step of a service's preparation.
type ServicePrepare struct {
	From model.PreparationStep `json:"from"` // "" if the service has none
	To   model.Preparation     `json:"to"`   // an empty step deletes the preparation
	Note string                `json:"note"`
}

// ServiceFinalize records the result of a service's finalize. The last success completes the upgrade, and a
// failure fails it.
type ServiceFinalize struct {
	ID      string `json:"id"`
	Run     int    `json:"run"`
	Service string `json:"service"`
	Failure string `json:"failure,omitempty"`
	Note    string `json:"note"`
}

var keyPreparations = []byte("preparations")

// Preparations returns the preparations of services, the oldest first.
func (v *View) Preparations() ([]model.Preparation, error) {
	all, _, err := get[[]model.Preparation](v.tx, bucketRecords, keyPreparations)
	return all, err
}

// NeedsPreparation reports whether a host of a service is in maintenance, has its turn, or still waits for one.
// u and m may be nil.
func NeedsPreparation(service string, u *model.Upgrade, m *model.Maintenance, members []model.Member) bool {
	runsIt := func(id string) bool {
		return slices.ContainsFunc(members, func(m model.Member) bool { return m.ID == id && m.Instance(service) != nil })
	}
	if m != nil && runsIt(m.Member) {
		return true
	}
	return u != nil && slices.ContainsFunc(u.Members, func(p model.Progress) bool {
		hasTurn := u.TurnOf(p.ID) != nil && p.Service == u.Pass
		waits := u.Phase == model.PhaseRolling && p.Step == model.StepWaiting || u.Phase == model.PhaseReverting && p.Step == model.StepReverting
		return (hasTurn || waits) && (p.Service == service || kind.Of(u).TakesHost && runsIt(p.ID))
	})
}

// PreparationNeeded is like NeedsPreparation for the hosts of a preparation's cluster, in all runs and maintenances.
func PreparationNeeded(prep model.Preparation, estate lease.Estate, level int) bool {
	if level >= IdentityLevel {
		estate.Members = withPreparedPeers(prep, estate.Members)
	}
	elsewhere := func(id string) bool {
		in := estate.Members[id].Instance(prep.Service)
		return in != nil && !in.InCluster(prep.Cluster)
	}
	members := slices.Collect(maps.Values(estate.Members))
	for _, m := range estate.Maintenances {
		if !elsewhere(m.Member) && NeedsPreparation(prep.Service, nil, &m, members) {
			return true
		}
	}
	return slices.ContainsFunc(estate.Runs, func(u *model.Upgrade) bool {
		part := *u
		part.Members = lists.Without(u.Members, func(row model.Progress) bool { return elsewhere(row.ID) })
		// A run that waits for days must not keep a service prepared that another owner has prepared.
		keeps := u.Turn != nil || !spec.Baking(u) && (prep.Upgrade == u.ID || u.Options.Window == "" || level < EstateLevel)
		migrates := len(part.Members) > 0 && KeepsPrepared(u, prep.Service)
		return migrates || keeps && NeedsPreparation(prep.Service, &part, nil, members)
	})
}

// withPreparedPeers returns the members as if all instances of a preparation's cluster had its names for service and cluster.
func withPreparedPeers(prep model.Preparation, members map[string]model.Member) map[string]model.Member {
	all := maps.Clone(members)
	for _, m := range members {
		in := m.Instance(prep.Service)
		if in == nil || in.Cluster != prep.Cluster {
			continue
		}
		for id, other := range members {
			if lease.Peer(other, *in) != nil {
				all[id] = model.Member{ID: id, Services: []model.Instance{{Service: prep.Service, Cluster: prep.Cluster}}}
			}
		}
	}
	return all
}

// stepPreparation applies a ServicePrepare. It refuses to begin the unprepare while a host still needs the
// preparation, because that host may already be stopping its instance.
func stepPreparation(e entry, c ServicePrepare) error {
	v := NewView(e.tx)
	all, err := v.Preparations()
	if err != nil {
		return err
	}
	i := slices.IndexFunc(all, func(p model.Preparation) bool { return p.Service == c.To.Service && p.Cluster == c.To.Cluster })
	if i < 0 {
		i, all = len(all), append(all, model.Preparation{})
	}
	if all[i].Step != c.From {
		return ErrConflict
	}
	u, err := v.Run(c.To.Upgrade)
	if err != nil {
		return err
	}
	if c.To.Step == model.PreparationUndoing && c.From != model.PreparationUndoing {
		estate, err := v.estate()
		if err != nil {
			return err
		}
		r, err := v.Recorded("")
		if err != nil {
			return err
		}
		if PreparationNeeded(c.To, estate, r.Level) {
			return ErrConflict
		}
	}
	if all[i] = c.To; c.To.Step == "" {
		all = slices.Delete(all, i, i+1)
	}
	if err := putList(e, keyPreparations, all); err != nil || u == nil || u.Completed {
		return err
	}
	return noteUpgrade(e, UpgradeRef{ID: u.ID, Note: c.Note})
}

// giveUpUnprepare deletes the preparations whose unprepare fails on a member's host.
func giveUpUnprepare(e entry, member string) error {
	all, err := NewView(e.tx).Preparations()
	if err != nil {
		return err
	}
	rest := lists.Without(all, func(p model.Preparation) bool { return p.Stuck() && p.Member == member })
	if len(rest) == len(all) {
		return ErrConflict
	}
	return putList(e, keyPreparations, rest)
}

// beginFinalize records the point of no return instead of completing the upgrade. The completion follows once
// the finalize commands have succeeded.
func beginFinalize(e entry, u *model.Upgrade, note string) {
	if u.Finalize == nil {
		u.Finalize = &model.Finalization{}
	}
	u.Finalize.Run, u.Finalize.Note = u.Runs, note
	if u.NoReturn == nil {
		u.NoReturn = &model.NoReturn{At: e.at, Reason: service.FinalizeText(u, service.Unfinalized(u))}
	}
}

func noteFinalize(e entry, c ServiceFinalize) error {
	var completes bool
	var completion string
	err := changeUpgrade(e, c.ID, c.Note, func(u *model.Upgrade) error {
		switch {
		case u.Runs != c.Run || !u.Finalizing() || service.Unfinalized(u) != c.Service:
			return ErrConflict
		case c.Failure != "":
			u.Phase, u.Since, u.Ended, u.Final, u.Wait = model.PhaseFailed, e.at, e.at, c.Failure, model.Wait{}
		default:
			u.Finalize.Done = append(slices.Clone(u.Finalize.Done), c.Service)
			completes, completion = service.Unfinalized(u) == "", u.Finalize.Note
		}
		return nil
	})
	if err != nil || !completes {
		return err
	}
	return markCompleted(e, c.ID, completion)
}
