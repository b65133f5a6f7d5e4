package receipt

import (
	"errors"
	"slices"

	"github.com/theseusd/theseus/internal/text/scrub"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/kind"
	"github.com/theseusd/theseus/model/service"
	"github.com/theseusd/theseus/store/export"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/report"
	"github.com/theseusd/theseus/upgrader/rollout"
)

func outcomeOf(u model.Upgrade) model.Outcome { return report.Summary(u, nil).Outcome }

// needsReceipt reports whether an upgrade's outcome still needs a receipt. An upgrade of theseusd without
// probe results gets none, since such an upgrade began before every member supported probes.
func needsReceipt(v *fsm.View, u *model.Upgrade, past bool) (bool, error) {
	if u == nil || outcomeOf(*u) == "" || kind.Of(u).Repeats(u) {
		return false, nil
	}
	needsNoProbes := !kind.Of(u).MovesCluster && u.Runs > 0
	recorded := len(u.Impact) > 0 || needsNoProbes
	over := past || ended(u)
	if !recorded || !over {
		return false, nil
	}
	r, err := fsm.Past{View: v}.Receipt(u.RunID())
	if errors.Is(err, fsm.ErrNotFound) {
		return true, nil
	}
	return r.Outcome != outcomeOf(*u), err
}

// ended reports whether an upgrade has no automatic step left, except its completion.
func ended(u *model.Upgrade) bool {
	reverts := slices.ContainsFunc(u.Members, func(row model.Progress) bool { return row.Step == model.StepReverting })
	return u.Turn == nil && !reverts && (u.Phase == model.PhaseFinished || u.Phase == model.PhaseFailed)
}

// receiptOf builds a receipt, except for its signer and signing time.
func receiptOf(v *fsm.View, p ledger.Picture, u model.Upgrade) (r model.Receipt, err error) {
	last, some, err := fsm.Past{View: v}.LastReceipt()
	if err != nil {
		return r, err
	}
	if some {
		r.Previous = export.ReceiptDigest(last.Receipt)
	}
	if p.Members, err = ledger.WithFormer(v, p.Members, u); err != nil {
		return r, err
	}
	of := report.Summary(u, p.Members)
	r.Number, r.Cluster, r.Upgrade = last.Number+1, p.Cluster.ID, of.ID
	r.From, r.To, r.Archive, r.Outcome, r.Completed = of.From, of.To, of.Archive, of.Outcome, of.Completed
	r.Final = scrub.WithoutQuotes(of.Final)
	r.StagedBy, r.AskedBy, r.Staged, r.Started, r.Ended = of.By, of.AskedBy, of.Staged, of.Started, of.Ended
	r.Forced, r.Service = u.Options.Force, u.Archive.Service
	if !kind.StoresPackage(u.Archive) {
		r.Archive = ""
	}
	kind.Of(&u).AddToReceipt(&u, &r)
	r.Ignored = overridesOf(u.Options)
	r.Alerts = u.Options.Alerts
	if u.NoReturn != nil {
		r.NoReturn = u.NoReturn.At
	}
	for _, row := range u.Members {
		m := memberOf(u, row, p.Members[row.ID].Name)
		if row.Service != "" {
			m.Service, m.Ran = row.Service, treesOf(&u, row, p.Members[row.ID])
		}
		r.Members = append(r.Members, m)
	}
	r.Approved, err = approvalOf(v, u)
	return r, err
}

func memberOf(u model.Upgrade, row model.Progress, name string) model.ReceiptMember {
	m := model.ReceiptMember{ID: row.ID, Name: name, Step: row.Step, Ran: []model.Executable{}}
	if row.Host != nil { // the later fields steer the run, and may quote a log
		m.Host = new(fsm.HostWorkAt(fsm.EstateLevel, *row.Host))
		m.Host.Approvals = row.Host.Approvals
	}
	if i := slices.IndexFunc(u.Impact, func(i model.Impact) bool { return i.Member == row.ID }); i >= 0 {
		seen := u.Impact[i]
		m.Ran = append(m.Ran, seen.Ran...)
		m.Probes, m.Failed = seen.Sent, seen.Failed
		if seen.Sent > 0 {
			m.Out, m.Stall = report.Millis(report.Outage(&u, seen)), report.Millis(seen.Stall)
		}
	}
	return m
}

// treesOf returns the tree (one version's files) that an instance ran before an upgrade, and the new tree if
// the instance ended on it. For a failed host this relies on the host's own report.
func treesOf(u *model.Upgrade, row model.Progress, m model.Member) []model.Executable {
	ran := []model.Executable{{Version: row.From, Image: row.Image}}
	target, in := service.TargetImage(u, row), m.Instance(row.Service)
	if target != row.Image && (rollout.Finished(row) || row.Step != model.StepReverted && in != nil && in.Image == target) {
		ran = append(ran, model.Executable{Version: u.Archive.Build(row.Service).Version, Image: target})
	}
	return ran
}
