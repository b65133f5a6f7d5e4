package model

// HostUndo says what can be undone of a host's turn, and after a failed turn what was. Only a host with `undo: true`
// in its host.yaml has one. Records have it from protocol level 9 on.
type HostUndo struct {
	// Stays holds the packages that an undo leaves at their new versions. The host keeps the old versions of the others.
	Stays []Staying `json:"stays,omitempty"`
	// Fallback is the kernel that boots if the trial boot of a new one fails. NoFallback says why there is none.
	// Both are empty if the turn boots no new kernel.
	Fallback   string `json:"fallback,omitempty"`
	NoFallback string `json:"no-fallback,omitempty"`
	// Patched is set in a run with HostRun.Undo: when the patch that it takes back began to install, RFC 3339.
	Patched string `json:"patched,omitempty"`

	Result UndoResult `json:"result,omitempty"` // empty unless an undo was tried
	// Reverted names those of HostWork.Packages whose old versions were reinstalled, or that were removed again.
	Reverted []string `json:"reverted,omitempty"`
	// FailedKernel is the kernel that the host has left for Fallback.
	FailedKernel string `json:"failed-kernel,omitempty"`
}

// PackageRemoved stands for the version of a package that an undo removes, because the patch had added it.
const PackageRemoved = "(removed)"

// Staying names packages that cannot be undone.
type Staying struct {
	Packages []string `json:"packages"`
	Why      string   `json:"why"`
}

// UndoResult is how the undo of a failed turn has ended.
type UndoResult string

const (
	Undone     UndoResult = "undone" // the host is healthy and undrained
	UndoFailed UndoResult = "failed" // the host is drained, and needs an operator
)

// UndoStatus describes the last patch of a host that keeps old versions.
type UndoStatus struct {
	Patched string `json:",omitempty"` // when that patch began to install, RFC 3339; empty if there was none
	// Packages holds the changes that `theseus host undo` would take back, and Reverted those that are not in effect.
	Packages []PackageChange `json:",omitempty"`
	Reverted []PackageChange `json:",omitempty"`
	Stays    []Staying       `json:",omitempty"`
	Bytes    int64           `json:",omitempty"` // the size of the kept versions
	Unknown  string          `json:",omitempty"` // why the fields above could not be determined
}
