package agent

import (
	"context"
	"path/filepath"

	"github.com/theseusd/theseus/internal/host/condition"
	"github.com/theseusd/theseus/internal/kind"
	"github.com/theseusd/theseus/internal/os/durable"
	"github.com/theseusd/theseus/upgrader/ledger"
)

// hostJournal is the state of a host's turn or maintenance. It is kept on the host, which needs it even when
// the cluster is unreachable. Pending undrains are in the journals of the services.
type hostJournal struct {
	Key string `json:"key"` // of the turn or the maintenance
	// Drained holds the services that were drained. Boot is the ID of the boot in which that happened.
	Boot    string   `json:"boot,omitempty"`
	Drained []string `json:"drained,omitempty"`
	// Processes holds, by service, the process that was drained. A later process may not be.
	Processes map[string]string `json:"processes,omitempty"`
	// Checked holds the services whose check command has passed in this turn.
	Checked []string `json:"checked,omitempty"`
	// Invocations is Needs.Invocations from before the installation.
	Invocations map[string]string `json:"invocations,omitempty"`
	// MissedKernel is Needs.MissedKernel from before the reboot.
	MissedKernel string        `json:"missed-kernel,omitempty"`
	Trial        *trialJournal `json:"trial,omitempty"`
	// Others holds the other units that the turn has restarted.
	Others []string `json:"others,omitempty"`
	// OldFiles holds the replaced files that those units ran. An earlier patch may have installed their successors.
	OldFiles []string `json:"old-files,omitempty"`
	// Daemon is the Member.Boot of the theseusd that has last drained the host for its maintenance, and
	// Quiet holds the units that its drains have stopped.
	Daemon string   `json:"daemon,omitempty"`
	Quiet  []string `json:"quiet,omitempty"`
	// Entered is the host at the start of its maintenance, after the drains.
	Entered *condition.Condition `json:"entered,omitempty"`
	// Stopped holds the services to start again, in the order of their stops.
	Stopped []string `json:"stopped,omitempty"`
	// Served holds the stopped services that were healthy until they were stopped.
	Served []string `json:"served,omitempty"`
	// Started holds the services whose after-start command is still to run.
	Started []string `json:"started,omitempty"`
	// Restarted holds every service that was stopped at any time.
	Restarted []string `json:"restarted,omitempty"`
	// Rebooting is the ID of the boot in which the reboot was requested.
	Rebooting string `json:"rebooting,omitempty"`
	// Failure is why the turn has failed. Once it is set, the turn is never resumed.
	Failure string       `json:"failure,omitempty"`
	Undo    *undoJournal `json:"undo,omitempty"`
}

func (a *Agent) hostJournalPath() string { return filepath.Join(a.DataDir, "host-turn.json") }

// readHostJournal returns the zero journal if there is none.
func (a *Agent) readHostJournal() (j hostJournal, err error) {
	return readState[hostJournal](a.hostJournalPath(), "start the host's services by hand")
}

func (o *outage) save() error { return writeState(o.hostJournalPath(), o.journal) }

// holdsHost reports whether a turn or a maintenance has taken this host out of service.
func (a *Agent) holdsHost(p ledger.Picture) bool {
	return kind.Of(a.turnRun(p)).TakesHost || p.MaintenanceOf(a.Self.ID) != nil
}

// tidyHost starts the services that a turn or a maintenance has left stopped, for example because an
// operator gave it up.
func (a *Agent) tidyHost(ctx context.Context) error {
	select {
	case a.hostBusy <- struct{}{}:
		defer func() { <-a.hostBusy }()
	default:
		return nil
	}
	j, err := a.readHostJournal()
	if err != nil || j.Key == "" {
		return err
	}
	if over, err := a.confirm(ctx, func(p ledger.Picture) bool { return !a.holdsHost(p) }); !over {
		return err
	}
	o := &outage{worker: worker{a, &task{}}, journal: j}
	if err := o.start(ctx); retryable(err) {
		return err
	} else if err != nil {
		a.Log.Warn("a service that was stopped for the work on this host did not start", "error", err)
	}
	if err := o.settleTrial(ctx); err != nil {
		return err
	}
	return durable.Remove(a.hostJournalPath())
}
