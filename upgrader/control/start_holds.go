package control

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/theseusd/theseus/internal/text/timetext"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/label"
	"github.com/theseusd/theseus/model/lease"
	"github.com/theseusd/theseus/model/patch"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/rollout"
)

// checkHolds returns a finding for each blackout and each source of alerts that would hold a run. The options gain the alerts that
// the request accepts.
func checkHolds(p ledger.Picture, up *model.Upgrade, o model.Options, q StartRequest) (_ model.Options, found []model.Finding) {
	if p.Holds.Empty() {
		return o, nil
	}
	strict := o
	strict.Ignore = nil // an accepted blackout is reported too
	now := time.Now()
	begins := cmp.Or(q.At, now)
	if w, err := timetext.ParseWindow(o.Window); err == nil {
		begins = w.Next(begins)
	}
	holds := p.HoldsOnStart(up, strict, begins)
	if slices.Contains(o.Ignore, model.IgnoreAlerts) {
		o.Alerts = lease.AcceptedAlerts(o, holds)
	}
	for _, h := range holds {
		mayEndBefore := begins.After(now) && h.Cause != model.WaitBlackout
		if q.Unattended || mayEndBefore {
			continue
		}
		found = append(found, model.Finding{Name: h.Finding(), Severity: model.Soft, Ignored: slices.Contains(o.Ignore, h.Finding()),
			What:   rollout.Names(h.Hosts, p.Members) + " must wait for " + h.Why,
			Remedy: "start it later, or if it is urgent, add --ignore " + h.Finding()})
	}
	return o, found
}

// checkApproval returns a finding for each host that a patch would take past the approval which its schedule requires.
func checkApproval(p ledger.Picture, up *model.Upgrade, o model.Options) (found []model.Finding) {
	if !patch.Updates(up) {
		return nil
	}
	own := up.Archive.Hosts.Scheduled
	asks := o.RequiresApproval() || own != nil && own.RequireApproval
	for _, s := range p.Approving {
		_, guarded := label.Scheduled(s, p.Members, p.Labels)
		for _, row := range RowsFor(p, up, o) {
			if !slices.Contains(guarded, row.ID) || rollout.Finished(row) || asks && !slices.Contains(o.First, row.ID) {
				continue
			}
			found = append(found, model.Finding{Name: model.IgnoreUnapproved, Severity: model.Soft, Member: p.Members[row.ID].Name,
				Ignored: slices.Contains(o.Ignore, model.IgnoreUnapproved),
				What:    strings.TrimSpace("the schedule "+s.Name) + " gives this host only approved updates",
				Remedy:  "let it follow the hosts of --first, with --require-approval; or if it is urgent, add --ignore unapproved"})
		}
	}
	return found
}
