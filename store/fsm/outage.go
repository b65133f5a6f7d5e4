package fsm

import (
	"slices"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/lease"
	"github.com/theseusd/theseus/model/service/outage"
)

// The leader moves an outage from stage to stage, and each host reports on its work in a stage. Package outage has the
// rules, which are applied again here, in the order of the log.

// The commands about outages.
const (
	OpOutagePlan   Op = "outage.plan"
	OpOutageMove   Op = "outage.move"
	OpOutageReport Op = "outage.report"
)

// OutagePlan records the answers of the checks of a run's migrations. Outage is nil if the run needs none.
type OutagePlan struct {
	ID     string          `json:"id"`
	Run    int             `json:"run"`
	Check  model.DataCheck `json:"check"`
	Outage *model.Outage   `json:"outage,omitempty"`
	Note   string          `json:"note"`
}

// OutageMove is a compare-and-set on the stage of an outage.
type OutageMove struct {
	ID      string            `json:"id"`
	Step    int               `json:"step"`
	To      model.OutageStage `json:"to"`
	Failure string            `json:"failure,omitempty"` // the cause of the way back
	Note    string            `json:"note"`
}

// OutageReport is a host's report on its work in one stage.
type OutageReport struct {
	Package string         `json:"package"`
	Step    int            `json:"step"`
	Member  string         `json:"member"`
	Results []OutageResult `json:"results"`
	Note    string         `json:"note"`
}

// OutageResult is the part of an OutageReport about one instance.
type OutageResult struct {
	Service string `json:"service"`
	Failure string `json:"failure,omitempty"`
	Blame   bool   `json:"blame,omitempty"` // the new version is the cause
	Held    bool   `json:"held,omitempty"`
	Stopped bool   `json:"stopped,omitempty"`
	Backup  string `json:"backup,omitempty"`
	// Unserved is set by release 1.7 if a first instance was not started, or has exited without ever answering.
	Unserved bool `json:"unserved,omitempty"`

	Fault model.Fault `json:"fault,omitzero" level:"13"` // of Failure

	// Stop, Doubtful and Elsewhere are as in model.OutageInstance. Started says why Stop is a new ID.
	Stop      string `json:"stop,omitempty" level:"13"`
	Started   string `json:"started,omitempty" level:"13"`
	Doubtful  bool   `json:"doubtful,omitempty" level:"13"`
	Elsewhere bool   `json:"elsewhere,omitempty" level:"13"`
	// Copy is the directory of a rollback's copy.
	Copy string `json:"copy,omitempty" level:"13"`
}

func outageOps() map[Op]op {
	return map[Op]op{
		OpOutagePlan:   with(planOutage, OutagePlan{ID: "sample"}).from(DataLevel),
		OpOutageMove:   with(moveOutage, OutageMove{ID: "sample"}).from(DataLevel),
		OpOutageReport: with(reportOutage, OutageReport{Package: "sample"}).from(DataLevel),
	}
}

func planOutage(e entry, c OutagePlan) error {
	return changeUpgrade(e, c.ID, c.Note, func(u *model.Upgrade) error {
		if u.Phase != model.PhaseChecking || u.Runs != c.Run || u.DataCheck != nil && u.DataCheck.Final {
			return ErrConflict
		}
		u.DataCheck = &c.Check
		if c.Outage != nil {
			c.Outage.Step = int(e.index) // differs from the steps of every earlier outage
			c.Outage.Since = e.at
			u.Outage = c.Outage
		}
		if c.Check.Final && (c.Outage == nil || len(c.Outage.Due) == 0) {
			return settleOffline(e, u)
		}
		return nil
	})
}

// settleOffline records that the data has all offline migrations of an upgrade.
func settleOffline(e entry, u *model.Upgrade) error {
	for _, m := range u.Archive.MigrationsOf(model.Offline) {
		u.Migrated = append(minus(u.Migrated, m.Name), m.Name)
	}
	return dropOfflineOwed(e, u)
}

func dropOfflineOwed(e entry, u *model.Upgrade) error {
	return dropOwed(e, func(o model.OwedMigration) bool {
		return o.Phase == model.Offline && u.Outage != nil && concerns(u.Outage, o)
	})
}

// concerns reports whether an owed migration is about data that an outage covers.
func concerns(o *model.Outage, owed model.OwedMigration) bool {
	return slices.ContainsFunc(o.Instances, func(in model.OutageInstance) bool {
		return in.Service == owed.Service && in.Cluster == owed.Cluster
	})
}

// noteOwed is called before an outage stops its service. Unless it keeps an earlier backup, it notes what the new one lacks.
func noteOwed(o *model.Outage, d model.ServiceData) {
	keepsBackup := o.Converted() && !o.Outdated
	if !o.Observed || keepsBackup {
		return
	}
	o.Owed = nil
	for _, owed := range d.Owed {
		if owed.Phase != model.Offline && concerns(o, owed) {
			o.Owed = append(o.Owed, owed)
		}
	}
}

// returnOwed is called when the way back has ended. The data is then as before the outage, and so are its debts.
func returnOwed(e entry, u *model.Upgrade) error {
	if err := dropOfflineOwed(e, u); err != nil {
		return err
	}
	for _, owed := range u.Outage.Owed {
		if err := putOwed(e, owed); err != nil {
			return err
		}
	}
	return nil
}

func moveOutage(e entry, c OutageMove) error {
	v := NewView(e.tx)
	estate, err := v.Brief().estate()
	if err != nil {
		return err
	}
	d, err := v.ServiceData()
	if err != nil {
		return err
	}
	return changeUpgrade(e.about(model.LineMigration), c.ID, c.Note, func(u *model.Upgrade) error {
		o := u.Outage
		if o == nil || o.Step != c.Step || u.Status() != "working" {
			return ErrConflict
		}
		if !outage.MayEnter(u, estate.Members, c.To, d.Attempting(u.Archive)) {
			return ErrConflict
		}
		begins, turnsBack := !o.Active(), c.To != outage.Next(u, estate.Members) || o.Halted
		if c.To == model.OutageHolding && !mayTakeTurn(e, u) {
			return ErrConflict
		}
		if c.To == model.OutageHolding {
			noteOwed(o, d)
		}
		outage.Enter(u, estate.Members, c.To, e.at)
		u.Pass, u.Wait = "", model.Wait{}
		if begins {
			if err := takeHosts(e, u); err != nil {
				return err
			}
		}
		if c.To == model.OutageReturning {
			if err := dropPointsAbove(e, o); err != nil {
				return err
			}
		}
		switch {
		case turnsBack:
			o.Failure = c.Failure
			return dismissForUndo(e, u)
		case c.To == model.OutageUpgraded:
			return settleOffline(e, u)
		case c.To == model.OutageReturned:
			return returnOwed(e, u)
		}
		return nil
	})
}

// takeHosts gives an outage the leases of its hosts, and counts it as their turn.
func takeHosts(e entry, u *model.Upgrade) error {
	var hosts []string
	for _, in := range outage.Stopping(u.Outage) {
		row := outage.RowOf(u, in.Member, in.Service)
		if row == nil {
			continue
		}
		hosts = append(hosts, in.Member)
		row.Attempt++
		row.Since, row.Claimed, row.Settled = e.at, e.at, ""
		if !u.Outage.Stage.Back() {
			row.Step, row.Reason = model.StepWaiting, ""
		}
	}
	if !u.Outage.Stage.Back() {
		for _, m := range u.Archive.MigrationsOf(model.Offline) {
			u.Migrated = minus(u.Migrated, m.Name)
		}
	}
	return mayLease(e, lease.Lease{Run: u}, lease.Seen{}, hosts...)
}

// dismissForUndo ends the upgrade's job when its outage turns back. As in any rollback that an operator asks for, the
// attempt of a serving phase is killed.
func dismissForUndo(e entry, u *model.Upgrade) error {
	j, some, err := serviceJobOf(e, u.Job)
	if err != nil || !some {
		return err
	}
	u.Job = ""
	return dismissServiceJob(e, j.ID, "the upgrade goes back", u.Rollback != "" && j.OfService().Stage == "")
}

func reportOutage(e entry, c OutageReport) error {
	u, err := withOutage(e, func(u *model.Upgrade) bool { return u.Outage.Package == c.Package })
	if err != nil {
		return err
	}
	if u == nil {
		return reportLeftOutage(e, c)
	}
	return changeUpgradeOf(e, u.ID, c.Member, c.Note, func(u *model.Upgrade) error {
		if err := applyReport(e, u.Outage, c); err != nil {
			return err
		}
		for _, r := range c.Results {
			if err := settleRow(e, u, c.Member, r); err != nil {
				return err
			}
		}
		return nil
	})
}

// reportLeftOutage is reportOutage for a host that has returned after the upgrade was unstaged.
func reportLeftOutage(e entry, c OutageReport) error {
	estate, err := NewView(e.tx).Brief().estate()
	if err != nil {
		return err
	}
	return changeServiceData(e, func(d *model.ServiceData) error {
		i := slices.IndexFunc(d.Outages, func(o model.Outage) bool { return o.Package == c.Package })
		if i < 0 {
			return ErrConflict
		}
		if err := applyReport(e, &d.Outages[i], c); err != nil {
			return err
		}
		if !outage.Unfinished(&d.Outages[i], estate.Members) {
			closeLeftOutage(d, i, estate.Members)
		}
		return nil
	})
}

func applyReport(e entry, o *model.Outage, c OutageReport) error {
	if o.Step != c.Step || len(c.Results) == 0 {
		return ErrConflict
	}
	for _, r := range c.Results {
		in := o.Instance(c.Member, r.Service)
		if in == nil || !in.Pending {
			return ErrConflict
		}
		in.Pending, in.Failure = false, r.Failure
		in.Held, in.Stopped = r.Held, r.Stopped
		if r.Backup != "" {
			in.Backup, in.SavedAt = r.Backup, e.at
			in.Doubtful, in.Elsewhere = r.Doubtful, r.Elsewhere
		}
		switch o.Stage {
		case model.OutageTrying:
			o.Served = o.Served || !r.Unserved
		case model.OutageStopping, model.OutageRecalling:
			if o.Observed {
				outage.NoteStop(o, in, r.Stop, r.Started)
			}
		case model.OutageCopying:
			if err := noteCopy(e, o, in, r.Copy); err != nil {
				return err
			}
		}
	}
	return nil
}

// noteCopy records the copy of a rollback. path is "" if it has failed.
func noteCopy(e entry, o *model.Outage, in *model.OutageInstance, path string) error {
	in.Copied = true
	if path == "" {
		return nil
	}
	m, err := NewView(e.tx).Member(in.Member)
	o.Copies = append(o.Copies, model.ServiceBackup{Service: in.Service, Member: m.Name, Path: path})
	return err
}

// settleRow shows the result of an instance in the rows and the backups of its upgrade.
func settleRow(e entry, u *model.Upgrade, member string, r OutageResult) error {
	o := u.Outage
	row, in := outage.RowOf(u, member, r.Service), o.Instance(member, r.Service)
	if row == nil || u.Runs == 0 {
		return nil
	}
	if r.Backup != "" {
		m, err := NewView(e.tx).Member(member)
		if err != nil {
			return err
		}
		others := slices.DeleteFunc(u.ServiceBackups, func(b model.ServiceBackup) bool { return b.Service == r.Service })
		u.ServiceBackups = append(others, model.ServiceBackup{Service: r.Service, Member: m.Name, Path: r.Backup, Run: u.Runs})
	}
	switch {
	case r.Failure != "":
		row.Step, row.Reason = model.StepFailed, r.Failure
		keepFailure(u, row, model.Failure{Fault: r.Fault})
	case o.Stage == model.OutageStarting && o.Run == u.RunID():
		row.Step, row.Reason = model.StepDone, ""
	case o.Stage == model.OutageReturning && !o.Halted:
		row.Step = model.StepReverted
		row.From, row.Image = in.From, in.Origin
	default:
		return nil
	}
	row.Since, row.Settled = e.at, e.at
	if err := recordRelease(e, u, *row); err != nil {
		return err
	}
	if r.Blame {
		return rememberBuild(e, u, member, r.Failure)
	}
	return nil
}
