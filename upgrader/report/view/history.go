package view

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
	Undone  bool          `json:"undone,omitempty"`   // see model.Run
	AskedBy string        `json:"asked-by,omitempty"` // the user who requested the rollback or the stop
	// StartedBy is unknown for a run from before protocol level 13.
	StartedBy string           `json:"started-by,omitempty"`
	OrderedBy string           `json:"ordered-by,omitempty"` // StartedBy and By, for display
	TakenBack *model.TakenBack `json:"taken-back,omitempty"`

	Restart bool           `json:"restart,omitempty"` // a rolling restart of the service
	Hosts   *model.HostRun `json:"hosts,omitempty"`   // a patch or a reboot
	// FromLabel and ToLabel are for display; see service.Labels.
	FromLabel string `json:"from-label,omitempty"`
	ToLabel   string `json:"to-label,omitempty"`
	// CanReturnTo holds those of its versions that the service can return to. It is set only in the history of one name.
	CanReturnTo []string `json:"can-return-to,omitempty"`
}
