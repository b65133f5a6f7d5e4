package runview

import "github.com/theseusd/theseus/model"

// Past summarizes an ended upgrade for the history list.
type Past struct {
	ID        string `json:"id"`                // the upgrade's ID, with the suffix -2, -3 and so on for later runs
	Kind      string `json:"kind"`              // of the run, such as upgrade or service-restart
	Service   string `json:"service,omitempty"` // absent for theseusd
	From      string `json:"from"`              // the cluster version at staging
	To        string `json:"to"`
	Archive   string `json:"archive"` // sha256:<hex>
	Status    string `json:"status"`  // finished or failed
	Final     string `json:"final-state"`
	By        string `json:"by"`      // the user who staged it
	Staged    string `json:"staged"`  // RFC 3339
	Started   string `json:"started"` // RFC 3339
	Ended     string `json:"ended"`   // RFC 3339
	Took      string `json:"took"`    // from Started to Ended: 1m2.5s
	Completed bool   `json:"completed"`

	Outcome model.Outcome `json:"outcome,omitempty"`
	AskedBy string        `json:"asked-by,omitempty"` // the user who requested the rollback or the stop

	Restart bool           `json:"restart,omitempty"` // a rolling restart of the service
	Hosts   *model.HostRun `json:"hosts,omitempty"`   // a patch or a reboot
	// FromLabel and ToLabel are for display; see pass.Labels.
	FromLabel string `json:"from-label,omitempty"`
	ToLabel   string `json:"to-label,omitempty"`
}

// PastUpgrade holds the details of an ended upgrade.
type PastUpgrade struct {
	Past
	Runs       int          `json:"runs"`
	Options    PastOptions  `json:"options"` // of its last run
	Transcript []string     `json:"transcript"`
	Members    []PastMember `json:"members"`
	HandOvers  []HandOver   `json:"hand-overs,omitempty"`

	// Set only for an upgrade of services.
	Passes         []Pass                `json:"passes,omitempty"`
	Point          *PointOfNoReturn      `json:"point-of-no-return,omitempty"`
	ServiceBackups []model.ServiceBackup `json:"service-backups,omitempty"`
}

// PastMember is one member's result in an ended upgrade.
type PastMember struct {
	ID       string `json:"id"`
	Name     string `json:"name"` // its ID after a restore
	From     string `json:"from"` // its version before the upgrade
	Runs     string `json:"runs"` // its version at the end; "" if unknown
	Step     string `json:"step"`
	Reason   string `json:"reason"`
	Attempts int    `json:"attempts"` // in this run, in its last direction (upgrade or rollback)
	Claimed  string `json:"claimed"`  // RFC 3339; when it last claimed a turn
	Settled  string `json:"settled"`  // when that turn ended
	Out      string `json:"out"`      // from Claimed to Settled, including probation: 12.1s; "" without a turn

	FromDeb string `json:"from-deb,omitempty"` // the Debian versions of From and Runs
	RunsDeb string `json:"runs-deb,omitempty"`

	Steps  []StepTime `json:"steps"`
	Impact *Impact    `json:"impact,omitempty"` // absent if it was not probed

	Service string          `json:"service,omitempty"` // a member has one entry for each of its services
	Host    *model.HostWork `json:"host,omitempty"`    // in a patch or a reboot
}
