package fsm

import (
	"github.com/theseusd/theseus/internal/kind"
	"github.com/theseusd/theseus/model"
)

// The commands of a maintenance. A maintenance and a turn never overlap.
const (
	OpMaintenanceEnter Op = "maintenance.enter"
	OpMaintenanceStep  Op = "maintenance.step"
	OpMaintenanceExit  Op = "maintenance.exit"
)

// MaintenanceEnter begins a maintenance. It replaces an earlier maintenance only if the earlier one is
// still exiting and has the same host, owner and reason.
type MaintenanceEnter struct {
	Maintenance model.Maintenance `json:"maintenance"`
	Note        string            `json:"note"`
}

// MaintenanceStep is a compare-and-set on the step of a maintenance. The member on that host sends it.
type MaintenanceStep struct {
	ID     string                `json:"id"`
	Member string                `json:"member"`
	From   model.MaintenanceStep `json:"from"`
	To     model.MaintenanceStep `json:"to"` // "" ends the maintenance
	Why    string                `json:"why,omitempty"`
	// Serving becomes model.Maintenance.Serving, from protocol level 9 on.
	Serving bool `json:"serving,omitempty"`
}

// MaintenanceExit ends a host's maintenance.
type MaintenanceExit struct {
	Member string `json:"member"`
	// Withdraw, if set, restricts the command to the maintenance with this ID, and only while that maintenance
	// is still entering.
	Withdraw string `json:"withdraw,omitempty"`
	Note     string `json:"note"`
}

var keyMaintenance = []byte("maintenance")

// Maintenance returns the cluster's maintenance, or nil.
func (v *View) Maintenance() (*model.Maintenance, error) {
	m, ok, err := get[model.Maintenance](v.tx, bucketRecords, keyMaintenance)
	if err != nil || !ok {
		return nil, err
	}
	return &m, nil
}

func inMaintenance(e entry) bool { return e.tx.Bucket(bucketRecords).Get(keyMaintenance) != nil }

// BarsMaintenance reports whether run u prevents a maintenance. It returns true if the run has taken a host
// out of service or is about to, or if the run would mistake the restart of an instance for a failure of the
// new version. u may be nil.
func BarsMaintenance(u *model.Upgrade) bool {
	if u == nil {
		return false
	}
	soaks := kind.Of(u).HasPasses && u.Phase == model.PhaseFinished && !u.Completed
	return u.Turn != nil || u.Status() == "working" && u.Paused == nil || soaks
}

func enterMaintenance(e entry, c MaintenanceEnter) error {
	m := c.Maintenance
	if _, err := must[model.Member](e.tx, bucketMembers, []byte(m.Member)); err != nil {
		return err
	}
	for _, key := range [][]byte{keyUpgrade, keyRelease} {
		if u, ok, err := get[model.Upgrade](e.tx, bucketRecords, key); err != nil {
			return err
		} else if ok && BarsMaintenance(&u) {
			return ErrConflict
		}
	}
	if old, err := NewView(e.tx).Maintenance(); err != nil {
		return err
	} else if old != nil && (!m.Repeats(*old) || old.Step != model.MaintenanceExiting) {
		return ErrConflict
	}
	m.Since, m.Step, m.Why = e.at, model.MaintenanceEntering, ""
	return e.put(bucketRecords, keyMaintenance, m)
}

func stepMaintenance(e entry, c MaintenanceStep) error {
	m, err := NewView(e.tx).Maintenance()
	switch {
	case err != nil:
		return err
	case m == nil || m.ID != c.ID || m.Member != c.Member || m.Step != c.From:
		return ErrConflict
	case c.To == "":
		return e.drop(bucketRecords, keyMaintenance)
	}
	m.Step, m.Why = c.To, c.Why
	m.Serving = c.Serving
	return e.put(bucketRecords, keyMaintenance, m)
}

// exitMaintenance tells a host to exit its maintenance. A maintenance that is still entering is deleted at
// once, without waiting for the host.
func exitMaintenance(e entry, c MaintenanceExit) error {
	m, err := NewView(e.tx).Maintenance()
	switch {
	case err != nil:
		return err
	case m == nil || m.Member != c.Member || m.Step == model.MaintenanceExiting:
		return ErrConflict
	case c.Withdraw != "" && (m.ID != c.Withdraw || m.Step != model.MaintenanceEntering):
		return ErrConflict
	case m.Step == model.MaintenanceEntering:
		return e.drop(bucketRecords, keyMaintenance)
	}
	m.Step, m.Why = model.MaintenanceExiting, ""
	m.Serving = false
	return e.put(bucketRecords, keyMaintenance, m)
}
