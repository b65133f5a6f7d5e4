package report

import (
	"fmt"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/upgrader/ledger"
)

// MaintenanceText describes a maintenance, and how it ends.
func MaintenanceText(p ledger.Picture, m *model.Maintenance) string {
	name := p.Members[m.Member].Name
	remedy := "`theseus host maintenance exit " + name + "` ends it"
	if m.Step == model.MaintenanceExiting {
		remedy = "it ends when the host is healthy, or with `theseus host give-up " + name + "`"
	}
	return fmt.Sprintf("%s is in maintenance by %s since %s (%q); %s", name, m.By, m.Since, m.Reason, remedy)
}

// RefuseInMaintenance returns an error if a host is in maintenance.
func RefuseInMaintenance(p ledger.Picture) error {
	m := p.OldestMaintenance()
	if m == nil {
		return nil
	}
	return model.Problemf(model.Conflict, "%s", MaintenanceText(p, m))
}
