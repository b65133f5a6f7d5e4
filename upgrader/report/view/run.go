// Package view holds the view of a run that every front end shows, and turns that view into sentences for people.
//
// Package report fills a Run from the records, and the API serves it as the params of the tracking profile. Summarize is
// a pure function of a Run. The CLI calls it too, so it shows the run of an earlier release in the same words.
package view

import (
	"cmp"
	"maps"
	"slices"

	"github.com/theseusd/theseus/model"
)

// Run is the state of an upgrade, a restart, a patch, an undo or a reboot. Its times are RFC 3339.
type Run struct {
	ID        string        `json:"id"`
	Kind      string        `json:"kind"`
	Service   string        `json:"service"`       // the package's name; "theseus" also in a run of hosts
	Name      string        `json:"name,omitzero"` // NAME@VERSION; only in an upgrade of services
	Archive   string        `json:"archive"`       // sha256:<hex>
	From      string        `json:"from-version"`
	To        string        `json:"to-version"`
	Status    string        `json:"status"` // staged, working, finished or failed
	Outcome   model.Outcome `json:"outcome,omitzero"`
	Completed bool          `json:"completed"`
	Past      bool          `json:"past,omitzero"` // it is from the history
	Progress  int           `json:"progress"`      // percent
	Started   string        `json:"started,omitzero"`
	Runs      int           `json:"runs,omitzero"` // the number of starts
	Staged    string        `json:"staged,omitzero"`
	StagedBy  string        `json:"staged-by,omitzero"`
	StartedBy string        `json:"started-by,omitzero"` // unknown for a run from before protocol level 13

	Nodes      []Node     `json:"nodes"`
	Transcript []string   `json:"transcript"`
	HandOvers  []HandOver `json:"hand-overs,omitzero"`
	Proof      *Proof     `json:"proof,omitzero"`
	FinalState string     `json:"final-state,omitzero"` // the stored result, in one line
	Issues     []string   `json:"issues"`

	// BriefLines holds, by index, what people see of those lines of Transcript that they do not need whole; "" hides a line.
	BriefLines map[int]string `json:"brief-lines,omitzero"`

	Failures        []model.Failure        `json:"failures,omitzero"` // of its members
	Failure         string                 `json:"failure,omitzero"`  // that has preceded the rollback
	FailedMigration *model.FailedMigration `json:"failed-migration,omitzero"`
	TakenBack       *model.TakenBack       `json:"taken-back,omitzero"`
	Closed          *model.Closed          `json:"closed,omitzero"`

	WorkingNode   string      `json:"working-node,omitzero"` // the API address of a member with a turn
	WorkingState  string      `json:"working-state,omitzero"`
	RollbackStep  string      `json:"rollback-step,omitzero"` // WorkingState in a rollback, without naming that
	ExpectedEnd   string      `json:"expected-end,omitzero"`
	WaitingFor    *WaitingFor `json:"waiting-for,omitzero"`
	Causes        []Cause     `json:"causes,omitzero"`  // of the wait, as far as they are typed; see AllCauses
	NeedsOperator bool        `json:"needs-operator"`   // see report.NeedsPerson
	Actions       []Action    `json:"actions,omitzero"` // set by control.Status
	Health        []Health    `json:"health,omitzero"`  // of all services, now

	// Confirm holds the states that bind Actions, by KIND/NAME. control.Status sets it.
	Confirm map[string]string `json:"confirm,omitzero"`

	// Operators have requested these.
	Selection        map[string]string `json:"selection,omitzero"`
	Flags            []string          `json:"flags,omitzero"` // the other options that differ from their defaults
	Window           string            `json:"window,omitzero"`
	Scheduled        *Scheduled        `json:"scheduled,omitzero"`
	Paused           *model.Pause      `json:"paused,omitzero"`
	AskedBy          string            `json:"asked-by,omitzero"` // for the rollback or the stop
	RollBack         string            `json:"roll-back,omitzero"`
	RollbackPossible bool              `json:"rollback-possible"`
	Staging          string            `json:"staging,omitzero"` // describes the next package while it is being staged
	StagingAwaits    string            `json:"staging-awaits,omitzero"`

	// These are for packages and services.
	Migration      *model.MigrationReport `json:"migration,omitzero"` // set by control.Status
	Restart        bool                   `json:"restart,omitzero"`
	Passes         []Pass                 `json:"passes,omitzero"`
	FromLabel      string                 `json:"from-label,omitzero"`
	ToLabel        string                 `json:"to-label,omitzero"`
	Point          *PointOfNoReturn       `json:"point-of-no-return,omitzero"`
	UndoWarning    string                 `json:"undo-warning,omitzero"`
	UndoRisks      []string               `json:"undo-risks,omitzero"`
	RollbackCopies []model.ServiceBackup  `json:"rollback-copies,omitzero"`
	UnstageWarning string                 `json:"unstage-warning,omitzero"`
	// RollbackWarning is set while a rollback would leave migrated data to the previous version.
	RollbackWarning string `json:"rollback-warning,omitzero"`
	// DataAfterRollback says what a rollback does to the changes of the migrations. It is empty until one has begun.
	DataAfterRollback string                `json:"data-after-rollback,omitzero"`
	ServiceBackups    []model.ServiceBackup `json:"service-backups,omitzero"`

	// These are for hosts.
	Hosts      *model.HostRun   `json:"hosts,omitzero"`
	Omitted    []string         `json:"omitted,omitzero"` // the names of the hosts that were excluded, or were not ready
	Superseded []string         `json:"superseded,omitzero"`
	Withheld   []model.Withheld `json:"withheld,omitzero"` // see patch.EntriesAmong; as at the run's end

	Summary *Summary `json:"summary,omitzero"` // set by Profile
}

// Node is one member's row in a Run.
type Node struct {
	ID      string `json:"id"`
	Name    string `json:"name"`
	API     string `json:"api"`
	Version string `json:"version"`
	Image   string `json:"image"`
	Step    string `json:"step"`
	Since   string `json:"since"`
	Reason  string `json:"reason"`
	Attempt int    `json:"attempt"`
	Service string `json:"service,omitempty"` // the service that Version and Image refer to

	DebVersion string             `json:"deb-version,omitempty"`
	Host       *model.HostWork    `json:"host,omitempty"`    // in a patch or a reboot
	Earlier    *model.KeptUpdates `json:"earlier,omitempty"` // from its failed turns in earlier tries
	// KeptBack holds model.PackageChange.LeftOut by package, for those of Host.LeftOut that the host listed at the run's end.
	KeptBack  map[string]string `json:"kept-back,omitempty"`
	First     bool              `json:"first,omitempty"`
	Waits     string            `json:"waits,omitempty"`
	Overdue   bool              `json:"overdue,omitempty"`
	Withdrawn bool              `json:"withdrawn,omitempty"` // see model.Progress
	Claimed   string            `json:"claimed,omitempty"`   // start of its last turn
	Settled   string            `json:"settled,omitempty"`

	Steps  []StepTime `json:"steps"`            // of this run
	Impact *Impact    `json:"impact,omitempty"` // absent if it was not probed in this run
}

// At reports whether the member is in one of the steps.
func (n Node) At(steps ...model.Step) bool { return slices.Contains(steps, model.Step(n.Step)) }

// InTurn reports whether the member has begun a turn, and not ended it.
func (n Node) InTurn() bool {
	return n.At(model.StepClaimed, model.StepDraining, model.StepLeaving, model.StepProbation)
}

// work returns the host's work, which is empty before its checks and in a run that is not of hosts.
func (n Node) work() model.HostWork { return *cmp.Or(n.Host, &model.HostWork{}) }

// wholeWork is like work, with the updates that the host has kept from earlier tries.
func (n Node) wholeWork() model.HostWork {
	w := n.work()
	if n.Earlier == nil {
		return w
	}
	w.Packages = slices.Concat(n.Earlier.Packages, w.Packages)
	sources := map[string]string{}
	maps.Copy(sources, n.Earlier.Sources)
	maps.Copy(sources, w.Sources)
	w.Sources = sources
	return w
}

// At returns the members that are in one of the steps.
func (r Run) At(steps ...model.Step) (found []Node) {
	for _, n := range r.Nodes {
		if n.At(steps...) {
			found = append(found, n)
		}
	}
	return found
}

// Ended reports whether the run has finished or failed.
func (r Run) Ended() bool { return r.Status == "finished" || r.Status == "failed" }

// Versions returns the old and the new version for display.
func (r Run) Versions() (from, to string) {
	return cmp.Or(r.FromLabel, r.From), cmp.Or(r.ToLabel, r.To)
}

func names(nodes []Node) (all []string) {
	for _, n := range nodes {
		all = append(all, n.Name)
	}
	return all
}
