package report

import (
	"cmp"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"slices"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/kind"
	"github.com/theseusd/theseus/model/service"
	"github.com/theseusd/theseus/model/target"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/report/view"
)

// SearchHistory is like History, but goes on into the receipts. It returns the runs of the package with a name that have ended
// at or after a time. Either may be "".
func SearchHistory(v *fsm.View, name, since string) ([]view.Past, error) {
	all, err := History(v)
	if err != nil {
		return nil, err
	}
	listed := map[string]bool{}
	for _, row := range all {
		listed[row.ID] = true
	}
	err = fsm.Past{View: v}.EachReceipt(since, func(signed model.SignedReceipt) error {
		row, err := summaryOfReceipt(signed)
		if !listed[row.ID] {
			listed[row.ID] = true
			all = append(all, row)
		}
		return err
	})
	if err != nil {
		return nil, err
	}
	all = slices.DeleteFunc(all, func(row view.Past) bool { return row.Ended < since || name != "" && packageOf(row) != name })
	slices.SortStableFunc(all, func(a, b view.Past) int { return cmp.Compare(b.Started, a.Started) })
	return all, markReturns(v, name, all)
}

func packageOf(row view.Past) string {
	if row.Hosts != nil {
		return ""
	}
	return cmp.Or(row.Service, target.Own)
}

func summaryOfReceipt(signed model.SignedReceipt) (view.Past, error) {
	var r model.Receipt
	payload, err := base64.RawURLEncoding.DecodeString(signed.Payload)
	if err == nil {
		err = json.Unmarshal(payload, &r)
	}
	if err != nil {
		return view.Past{}, fmt.Errorf("read a receipt: %w", err)
	}
	status := "failed"
	if slices.Contains([]model.Outcome{model.OutcomeCompleted, model.OutcomeSoaking, model.OutcomeHeld}, r.Outcome) {
		status = "finished"
	}
	of := model.Archive{Restart: r.Restart, Hosts: r.Hosts}
	if r.Service != "" {
		of.Services = []model.ServiceBuild{{Name: r.Service}}
	}
	return view.Past{ID: r.Upgrade, Kind: kind.OfArchive(of).ID, Service: r.Service, From: r.From, To: r.To, Archive: r.Archive,
		Status: status, Final: r.Final, By: r.StagedBy, Staged: r.Staged, Started: r.Started, Ended: r.Ended,
		Took: between(r.Started, r.Ended), Completed: r.Completed, Outcome: r.Outcome, AskedBy: r.AskedBy,
		StartedBy: r.Approved.By, OrderedBy: r.Approved.By, Restart: r.Restart, Hosts: r.Hosts}, nil
}

// markReturns marks each version that a package can return to in its newest row.
func markReturns(v *fsm.View, name string, rows []view.Past) error {
	if name == "" {
		return nil
	}
	releases, err := v.ServiceReleases(name)
	if err != nil {
		return err
	}
	members, err := v.Members()
	if err != nil {
		return err
	}
	for _, version := range service.Returnable(service.EarlierReleases(releases, ledger.ByID(members))) {
		brought := func(row view.Past) bool {
			return row.Completed && !row.Restart && (row.To == version || row.ToLabel == version)
		}
		left := func(row view.Past) bool { return row.From == version || row.FromLabel == version }
		i := slices.IndexFunc(rows, brought)
		if i < 0 {
			i = slices.IndexFunc(rows, left) // the adopted version has no row of its own
		}
		if i >= 0 {
			rows[i].CanReturnTo = append(rows[i].CanReturnTo, version)
		}
	}
	return nil
}
