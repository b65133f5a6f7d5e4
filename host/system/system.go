// Package system holds the plain facts that all code about patches shares: host.yaml, the sorts of packages, and the order of
// versions. It runs no package manager.
package system

import (
	"os"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"github.com/theseusd/theseus/model"
)

// CurrentBoot identifies this boot of the host below root. Its ID is "" if that cannot be read.
func CurrentBoot(root string) model.Boot {
	var name unix.Utsname
	unix.Uname(&name) // the call fails only for a bad pointer
	id, _ := os.ReadFile(root + "/proc/sys/kernel/random/boot_id")
	return model.Boot{ID: strings.TrimSpace(string(id)), Kernel: unix.ByteSliceToString(name.Release[:])}
}

// PatchDir holds the files of the host's patches.
const PatchDir = "/var/lib/theseus-patch"

// Progress is the state of an installation.
type Progress struct {
	Done    bool   `json:"done,omitempty"`
	Failure string `json:"failure,omitempty"` // only if Done
	Waits   string `json:"waits,omitempty"`   // why the installation has not begun
	// Shielded is set if a shield may have caused the failure. Once that is lifted, the installation has one more attempt.
	Shielded bool `json:"shielded,omitempty"`
}

// Mention says whether the changelog of an installed package names a CVE id.
type Mention struct {
	Package, Version string
	Named            bool
	Behind           string `json:",omitempty"` // an installed binary from a later version of the same source
}

// ListsAge is how old a host's package lists may be if it is to count as current. They are refreshed daily.
const ListsAge = 48 * time.Hour
