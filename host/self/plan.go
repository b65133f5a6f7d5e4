package self

import (
	"io/fs"
	"os"
	"path/filepath"

	"github.com/theseusd/theseus/host/disk"
	"github.com/theseusd/theseus/internal/os/durable"
)

const planFile = "plan.json"

// Plan is an installation that has begun, and has not succeeded yet. Later releases read its Version and Failure.
type Plan struct {
	Version string `json:"version"`
	Failure string `json:"failure,omitempty"`

	Manager string `json:"manager,omitempty"` // dpkg or rpm, if it owns the helper
	Copies  []Copy `json:"copies,omitempty"`  // in order
}

// Copy puts a file of WorkDir in the place of one that no package manager owns.
type Copy struct {
	From string      `json:"from"`
	To   string      `json:"to"`
	Mode fs.FileMode `json:"mode"`
}

// ReadPlan returns the plan of the host below root, or the zero Plan. Every user may read it.
func ReadPlan(root string) (Plan, error) {
	return disk.ReadOptional[Plan](root + WorkDir + "/" + planFile)
}

func (h Helper) file(name string) string { return filepath.Join(h.Root+WorkDir, name) }

// tidy empties WorkDir except for the plan, and removes it if there is none.
func (h Helper) tidy() error {
	files, _ := filepath.Glob(h.file("*")) // the pattern is valid, and matches hidden files too
	for _, file := range files {
		if filepath.Base(file) == planFile {
			continue
		}
		if err := os.RemoveAll(file); err != nil {
			return err
		}
	}
	if disk.Exists(h.file(planFile)) {
		return nil
	}
	return durable.Remove(h.Root + WorkDir)
}
