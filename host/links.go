package host

// Links connects some packages with the parts of a host that they can break.
type Links struct {
	// Daemons holds the services and the other units by name, including those that have died since an installation.
	Daemons map[string]Link `json:"daemons,omitempty"`
	Boot    []string        `json:"boot,omitempty"`   // kernels, microcode, and the packages that rebuild the initrd
	Failed  []string        `json:"failed,omitempty"` // the packages whose script or unpacking has failed
	// Unfinished is set if the package manager has left packages half installed.
	Unfinished bool   `json:"unfinished,omitempty"`
	Unknown    string `json:"unknown,omitempty"` // why the other fields are empty
}

// Link names the packages of one service or unit.
type Link struct {
	Own    []string `json:"own,omitempty"`    // of its unit file, its program, and a database's extensions
	Loaded []string `json:"loaded,omitempty"` // of its other code, or with a script that restarts it
	Runs   bool     `json:"runs,omitempty"`
}

// Round selects a part of a failed turn for its undo. The zero Round takes back all that is left of the turn.
// The names are only compared with those that the host has kept.
type Round struct {
	// Only names the packages that go back. So do the half-installed ones, and those that cannot stay without them.
	Only []string `json:"only,omitempty"`
	// Spare names packages that stay, with those that they need.
	Spare []string `json:"spare,omitempty"`
	// Forward names packages that have gone back. The round then installs their new versions again, and takes nothing back.
	Forward []string `json:"forward,omitempty"`
}

// IsZero reports whether the round takes back all that is left.
func (r Round) IsZero() bool { return len(r.Only)+len(r.Spare)+len(r.Forward) == 0 }

// Lineage places an installation among the two patches that a host keeps.
type Lineage struct {
	// Patch is the ID of the patch. The installations of one patch go back together.
	Patch string `json:"patch"`
	// Baking holds the IDs of other patches. The host keeps the first that it has, or else its newest other patch.
	Baking []string `json:"baking,omitempty"`
}
