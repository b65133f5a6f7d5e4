package report

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/theseusd/theseus/internal/text/natural"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/ledger"
)

// Features lists the features of this member's version, and why any of them are off. They stay off until
// completion, because a rollback could restore a version that cannot read their records. data is the progress
// of the upgrade's migrations, and left holds the pending conversions of the daemon's own records.
func Features(p ledger.Picture, self model.Member, data model.MigrationReport, left []fsm.Converted) ([]model.Feature, error) {
	all := []model.Feature{}
	for _, f := range fsm.Features() {
		one := model.Feature{Name: f.Name, What: f.What}
		closed := f.Gate(p.Cluster)
		switch {
		case closed == nil && slices.ContainsFunc(left, func(c fsm.Converted) bool { return c.Name == f.Form }):
			one.Reason = "off until the records are converted to this version's format: `theseus jobs list` shows the progress of the job " + fsm.ConvertAction
		case closed == nil:
			one.Active = true
		case errors.Is(closed, fsm.ErrGate):
			one.Reason = disabledReason(p, self) + waitsForData(p, data)
		default:
			return nil, closed
		}
		all = append(all, one)
	}
	return all, nil
}

// waitsForData describes the migrations that completion also waits for, with their progress.
func waitsForData(p ledger.Picture, r model.MigrationReport) string {
	left := Unmigrated(r, model.Expand, model.Migrate)
	if up := p.Default(); left == "" || up == nil || up.OfServices() || up.Completed || up.Phase == model.PhaseStaged {
		return ""
	}
	return "; completion waits for the migration of the data: " + left
}

// disabledReason says when the disabled features become available.
func disabledReason(p ledger.Picture, self model.Member) string {
	if up := p.Default(); up != nil && !up.Completed && up.Archive.Version == self.Version && up.Phase != model.PhaseStaged {
		return fmt.Sprintf("off until the upgrade to %s is completed: until then members can be rolled back to %s, which could not read it", up.Archive.Version, p.Cluster.Version)
	}
	var older []string
	for _, m := range p.Members {
		if m.Image != self.Image {
			older = append(older, fmt.Sprintf("%s runs %s", m.Name, m.Version))
		}
	}
	natural.Sort(older)
	if len(older) > 0 {
		return "off until every member runs this build: " + strings.Join(older, ", ")
	}
	return fmt.Sprintf("off until an upgrade to a build like this one is completed: the cluster was created by an earlier build of %s", p.Cluster.Version)
}
