package control

import (
	"errors"
	"slices"
	"time"

	"github.com/theseusd/theseus/internal/lists"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/kind"
	"github.com/theseusd/theseus/model/lease"
	"github.com/theseusd/theseus/model/service"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/preflight"
	"github.com/theseusd/theseus/upgrader/report"
)

// Admit checks a new run against the others on record. The returned Picture lacks the runs that
// it replaces, and beside holds the IDs of the open runs that it may join.
func Admit(p ledger.Picture, run *model.Upgrade, o StartRequest) (_ ledger.Picture, beside []string, err error) {
	up := *run
	var found []model.Finding
	up.Options, found = o.resolve(p, run)
	up.Members = RowsFor(p, run, up.Options)
	if up.Options.Beside() && preflight.Refuse(found) != nil {
		return p, nil, nil // the hosts are unknown; CheckAgainstRecords reports these findings
	}
	if p.Staging != nil && !p.Separate(p.Staging.Archive) && !up.Options.Beside() {
		return p, nil, refuseStaging(p.Staging)
	}
	if err := RefuseOpen(p.Release); err != nil {
		return p, nil, err
	}
	p.Runs = lists.Without(p.Beside(run), func(old *model.Upgrade) bool { return fsm.Replaces(&up, old) })
	for _, old := range p.Beside(run) {
		if err := refuseBeside(p, &up, old); err != nil {
			return p, nil, err
		}
		if !old.Completed && (!p.Separate(old.Archive) || old.Archive.SharesName(up.Archive)) {
			beside = append(beside, old.ID)
		}
	}
	if len(beside) >= fsm.RunLimit {
		return p, nil, model.Problemf(model.Conflict, "%d runs are open, which is the limit: see `theseus run list`, and end one with `theseus run stop ID`",
			len(beside))
	}
	return p, beside, nil
}

// admissionTries is how often Racing admits a run.
const admissionTries = 4

// Racing calls begin, which admits and proposes a run, again while other runs begin between those two steps.
func Racing(begin func() (id string, err error)) (string, error) {
	for range admissionTries {
		if id, err := begin(); !errors.Is(err, fsm.ErrConflict) {
			return id, err
		}
	}
	return "", model.Problemf(model.Conflict,
		"another run or a maintenance has begun meanwhile, or a member is catching up: see `theseus run list`, and try again")
}

// refuseBeside returns an error if the run old bars the start of up. Leases keep runs apart in any case; this keeps a
// command from waiting, or from repeating work, unasked.
func refuseBeside(p ledger.Picture, up, old *model.Upgrade) error {
	k := kind.Of(up)
	sameWork := k.Work(up.Archive) == kind.Of(old).Work(old.Archive)
	reserved := func(row model.Progress) bool { return lease.Reserves(old, row.ID) }
	active := p.Active(old, time.Now())
	eitherSeparate := p.Separate(up.Archive) || p.Separate(old.Archive)
	var bars bool
	switch {
	case p.Separate(up.Archive) && p.Separate(old.Archive): // see checkEarlier
	case p.Separate(up.Archive) && kind.Of(old).MovesCluster:
		if p.KeepsServicesOff(time.Now()) == old {
			return barred{report.RefuseBesideOwn(old), old}
		}
	case eitherSeparate && !up.Archive.SharesName(old.Archive):
	case kind.Of(old).HasPackage && p.Estate().BeforeFirstTurn(old) && p.Held(old, time.Now()):
	case kind.Of(old).MovesCluster && old.Runs > 0:
		bars = true
	case kind.Of(old).Harmless(old):
	case sameWork && old.Status() == "working" && len(differingOptions(up.Options, old.Options)) == 0:
		bars = true
	case up.Options.Beside():
		bars = sameWork && active && fsm.ShareHosts(up, old)
	case old.Phase == model.PhaseStaged: // debs are staged for a host that cannot patch without them
		bars = k.Supersedes && kind.Of(old) == k
	default:
		haltsAll := old.Phase == model.PhaseFailed && !old.Options.Beside()
		bars = active || haltsAll || slices.ContainsFunc(up.Members, reserved)
	}
	if !bars {
		return nil
	}
	return RefuseOpen(old)
}

// checkBeside returns a finding for each run that bars a start with these options.
func checkBeside(p ledger.Picture, run *model.Upgrade, o model.Options) (found []model.Finding) {
	if len(p.Beside(run)) == 0 {
		return nil
	}
	up := *run
	up.Options = o
	up.Members = RowsFor(p, run, o)
	found = checkEarlier(p, &up)
	for _, old := range p.Beside(run) {
		if err := refuseBeside(p, &up, old); err != nil {
			found = append(found, preflight.Hard(preflight.UnderWay, err.Error(), ""))
		}
	}
	return found
}

// checkEarlier returns the findings about the other upgrades of a separate one's name. The start ends those, or is refused.
func checkEarlier(p ledger.Picture, up *model.Upgrade) (found []model.Finding) {
	if !p.Separate(up.Archive) {
		return nil
	}
	for _, old := range p.Namesakes(up.Archive) {
		name := kind.Of(old).Name(old.Archive)
		switch left := service.Uncovered(old, up.Members); {
		case old.ID == up.ID, fsm.Over(old):
		case service.Replaceable(old, p.Members, p.ServiceData) && old.Outage == nil:
			found = append(found, model.Finding{Name: preflight.Pending, Severity: model.Advice, What: "the start replaces " + name})
		case old.Completed:
			found = append(found, preflight.Hard(preflight.UnderWay, p.Members[old.Turn.Member].Name+" catches up with "+name,
				"try again when its turn has ended"))
		case !service.Supersedable(old):
			found = append(found, preflight.Hard(preflight.UnderWay, RefuseOpen(old).Error(), ""))
		case len(left) > 0:
			what := name + " soaks on " + p.Members[left[0].ID].Name + ", which this start leaves out"
			remedy := "include that host, or first run `" + kind.Command(old, "complete") + "`, with --without " +
				p.Members[left[0].ID].Name + " if it is down"
			found = append(found, preflight.Hard(preflight.UnderWay, what, remedy))
		default:
			found = append(found, model.Finding{Name: preflight.Pending, Severity: model.Advice,
				What: "the start completes " + name + ", which then cannot be rolled back any more"})
		}
	}
	return found
}
