package preflight

import (
	"os"

	"github.com/theseusd/theseus/internal/os/child"
	"github.com/theseusd/theseus/model"
)

// Machine is a member's host.
type Machine struct {
	Data string // its data directory
	Proc string // where proc and sys are mounted
	Sys  string
}

// Here returns the Machine that this process runs on.
func Here(data string) Machine { return Machine{Data: data, Proc: "/proc", Sys: "/sys"} }

// Needs holds an upgrade's requirements for a host. Zero values require nothing.
type Needs struct {
	Room     uint64 // bytes free in the file system of the data directory
	Memory   uint64 // total memory in bytes
	Programs bool   // migrations or hooks will run, and should be confined

	Migrations bool // migrations will run from the data directory
	Supervised bool // a supervisor restarts the daemon, and has to call `heal`
}

// Look runs all preflight checks on this host, and returns their findings. It may be called at any time.
func (m Machine) Look(n Needs) []model.Finding {
	found := m.Room(n.Room)
	found = append(found, m.checkWrites()...)
	found = append(found, m.errors()...)
	found = append(found, m.Memory(n.Memory)...)
	found = append(found, m.limits()...)
	found = append(found, confinement(n.Programs)...)
	found = append(found, m.noexec(n.Migrations)...)
	found = append(found, m.supervision(n.Supervised, "/", os.Getppid())...)
	return append(found, clockSync()...)
}

// noexec returns a finding if migrations cannot be executed from the data directory.
func (m Machine) noexec(migrations bool) []model.Finding {
	if !migrations || !child.Noexec(m.Data) {
		return nil
	}
	return []model.Finding{{Name: Migrations, Severity: model.Hard, Measured: "noexec", Limit: "exec",
		What:   "migrations run from the data directory " + m.Data + ", and " + child.ErrNoexec.Error(),
		Remedy: "remount it with exec for the upgrade"}}
}
