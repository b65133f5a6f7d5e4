package fsm

import (
	"slices"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/lease"
)

// The commands of a maintenance.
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

	// These fields exist from EstateLevel on.
	Beside []string   `json:"beside,omitempty" level:"9"` // as in HostsStart
	Seen   lease.Seen `json:"seen,omitzero" level:"9"`
}

// MaintenanceStep is a compare-and-set on the step of a maintenance. The member on that host sends it.
type MaintenanceStep struct {
	ID     string                `json:"id"`
	Member string                `json:"member"`
	From   model.MaintenanceStep `json:"from"`
	To     model.MaintenanceStep `json:"to"` // "" ends the maintenance
	Why    string                `json:"why,omitempty"`
	// Serving becomes model.Maintenance.Serving, from protocol level 9 on.
	Serving bool `json:"serving,omitempty" level:"9"`
}

// MaintenanceExit ends a host's maintenance.
type MaintenanceExit struct {
	Member string `json:"member"`
	// Withdraw, if set, restricts the command to the maintenance with this ID, and only while that maintenance
	// is still entering.
	Withdraw string `json:"withdraw,omitempty"`
	Note     string `json:"note"`
}

var (
	keyMaintenance      = []byte("maintenance")
	keyMoreMaintenances = []byte("maintenances") // all but the oldest
)

// Maintenance returns the oldest maintenance, or nil.
func (v *View) Maintenance() (*model.Maintenance, error) {
	m, ok, err := get[model.Maintenance](v.tx, bucketRecords, keyMaintenance)
	if err != nil || !ok {
		return nil, err
	}
	return &m, nil
}

// Maintenances returns all maintenances, oldest first.
func (v *View) Maintenances() ([]model.Maintenance, error) {
	oldest, err := v.Maintenance()
	if oldest == nil {
		return nil, err
	}
	more, _, err := get[[]model.Maintenance](v.tx, bucketRecords, keyMoreMaintenances)
	return slices.Insert(more, 0, *oldest), err
}

// findMaintenance returns a member's maintenance, or nil.
func findMaintenance(e entry, member string) (*model.Maintenance, error) {
	all, err := NewView(e.tx).Maintenances()
	for i := range all {
		if all[i].Member == member {
			return &all[i], err
		}
	}
	return nil, err
}

// putMaintenance stores a member's maintenance, or removes it if m is nil.
func putMaintenance(e entry, member string, m *model.Maintenance) error {
	all, err := NewView(e.tx).Maintenances()
	if err != nil {
		return err
	}
	switch i := slices.IndexFunc(all, func(old model.Maintenance) bool { return old.Member == member }); {
	case i >= 0 && m != nil:
		all[i] = *m
	case i >= 0:
		all = slices.Delete(all, i, i+1)
	case m != nil:
		all = append(all, *m)
	}
	if len(all) == 0 {
		return e.drop(bucketRecords, keyMaintenance)
	}
	if err := e.put(bucketRecords, keyMaintenance, all[0]); err != nil {
		return err
	}
	return putList(e, keyMoreMaintenances, all[1:])
}

// maintenanceBars reports whether a maintenance bars every step of a run. From EstateLevel on, leases decide.
func maintenanceBars(e entry) bool {
	if !e.has(keyMaintenance) {
		return false
	}
	b, err := behaviourIn(e.tx)
	return err != nil || !b.estate
}

// BarsMaintenance reports whether run u prevents a maintenance. It returns true if the run has taken a host
// out of service or is about to, or if the run would mistake the restart of an instance for a failure of the
// new version, which a separate upgrade does not. u may be nil.
func BarsMaintenance(estate lease.Estate, u *model.Upgrade) bool {
	if u == nil {
		return false
	}
	return u.Turn != nil || u.Status() == "working" && u.Paused == nil || lease.Soaks(u) && !estate.IsSeparate(u)
}

func enterMaintenance(e entry, c MaintenanceEnter) error {
	m := c.Maintenance
	if _, err := must[model.Member](e.tx, bucketMembers, []byte(m.Member)); err != nil {
		return err
	}
	estate, err := NewView(e.tx).estate()
	if err != nil {
		return err
	}
	for _, u := range estate.Runs {
		if BarsMaintenance(estate, u) && !m.Beside && !slices.Contains(c.Beside, u.ID) {
			return ErrConflict
		}
	}
	for _, old := range estate.Maintenances {
		replaces := m.Repeats(old) && old.Step == model.MaintenanceExiting
		if !replaces && (old.Member == m.Member || !m.Beside) {
			return ErrConflict
		}
	}
	if err := mayLease(e, lease.Lease{Maintenance: &m}, c.Seen, m.Member); err != nil {
		return err
	}
	m.Since, m.Step, m.Why = e.at, model.MaintenanceEntering, ""
	return putMaintenance(e, m.Member, &m)
}

func stepMaintenance(e entry, c MaintenanceStep) error {
	m, err := findMaintenance(e, c.Member)
	switch {
	case err != nil:
		return err
	case m == nil || m.ID != c.ID || m.Step != c.From:
		return ErrConflict
	case c.To == "":
		return putMaintenance(e, c.Member, nil)
	}
	m.Step, m.Why = c.To, c.Why
	m.Serving = c.Serving
	return putMaintenance(e, c.Member, m)
}

// exitMaintenance tells a host to exit its maintenance. A maintenance that is still entering is deleted at
// once, without waiting for the host.
func exitMaintenance(e entry, c MaintenanceExit) error {
	m, err := findMaintenance(e, c.Member)
	switch {
	case err != nil:
		return err
	case m == nil || m.Step == model.MaintenanceExiting:
		return ErrConflict
	case c.Withdraw != "" && (m.ID != c.Withdraw || m.Step != model.MaintenanceEntering):
		return ErrConflict
	case m.Step == model.MaintenanceEntering:
		return putMaintenance(e, c.Member, nil)
	}
	m.Step, m.Why = model.MaintenanceExiting, ""
	m.Serving = false
	return putMaintenance(e, c.Member, m)
}
