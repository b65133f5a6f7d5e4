package preflight

import (
	"os"

	"github.com/theseusd/theseus/internal/child"
	"github.com/theseusd/theseus/model"
)

// Machine is what one member runs on.
type Machine struct {
	Data string // its data directory
	Proc string // where proc and sys are mounted
	Sys  string
}

// Here is the machine of this process.
func Here(data string) Machine { return Machine{Data: data, Proc: "/proc", Sys: "/sys"} }

// Needs are what an upgrade takes on a machine; 0 is nothing.
type Needs struct {
	Room     uint64 // bytes free in the file system of the data directory
	Memory   uint64 // bytes in all
	Programs bool   // migrations or hooks, which are to be confined

	Migrations bool // run from the data directory
	Supervised bool // a supervisor restarts the daemon, and has to call `heal`
}

// Look finds what stands in the way on this machine. It may be called at any time.
func (m Machine) Look(n Needs) []model.Finding {
	found := m.Room(n.Room)
	found = append(found, m.writing()...)
	found = append(found, m.errors()...)
	found = append(found, m.memory(n.Memory)...)
	found = append(found, m.limits()...)
	found = append(found, confinement(n.Programs)...)
	found = append(found, m.noexec(n.Migrations)...)
	found = append(found, m.supervision(n.Supervised, "/", os.Getppid())...)
	return append(found, clockSync()...)
}

// noexec finds a data directory from which migrations cannot be executed.
func (m Machine) noexec(migrations bool) []model.Finding {
	if !migrations || !child.Noexec(m.Data) {
		return nil
	}
	return []model.Finding{{Name: Migrations, Severity: model.Hard, Measured: "noexec", Limit: "exec",
		What:   "migrations run from the data directory " + m.Data + ", and " + child.ErrNoexec.Error(),
		Remedy: "remount it with exec for the upgrade"}}
}
