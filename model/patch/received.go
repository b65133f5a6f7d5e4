package patch

import (
	"cmp"
	"slices"

	"github.com/theseusd/theseus/model"
)

// The code in received*.go defines the record of the updates that each host has received, and answers questions about it.
// Package fsm applies the log by Received.With, so a change of its result needs a new protocol level.

// A host's record holds its last Limit installations, which is as many as it keeps old versions of. Beyond PackageLimit it
// holds only those of the last two patches.
const (
	ReceivedLimit = 16
	PackageLimit  = 1024
)

// Installation is a turn that has changed the packages of a host.
type Installation struct {
	Run      string                `json:"run"`
	Patch    string                `json:"patch,omitempty"` // see PatchID; "" for an undo
	At       string                `json:"at"`              // the start of the turn, RFC 3339
	Packages []model.PackageChange `json:"packages"`        // without those that the turn has taken back itself
	Sources  map[string]string     `json:"sources,omitempty"`

	Undoable      bool `json:"undoable,omitempty"` // the host has kept old versions of Packages
	NoReboot      bool `json:"no-reboot,omitempty"`
	RestartOthers bool `json:"restart-others,omitempty"`
	// Unbooted is the ID of the boot in which the turn began, if it may have ended without the reboot that it needs.
	Unbooted string `json:"unbooted,omitempty"`

	PassedBake string `json:"passed-bake,omitempty"` // the first patch whose bake the host has passed since
	FailedBake string `json:"failed-bake,omitempty"` // the first run whose bake the host has failed with these updates
}

// Received holds the installations of one host, newest first.
type Received []Installation

// With returns the record with the host's row of a run. The same run may be added again in a later state.
func (h Received) With(up *model.Upgrade, row model.Progress) Received {
	if !IsPatch(up) || row.Host == nil {
		return h
	}
	h = slices.Clone(h)
	known := slices.ContainsFunc(h, func(in Installation) bool { return in.Run == up.ID && in.At == row.Claimed })
	if in := installationOf(up, row); !known && len(in.Packages) > 0 {
		h = slices.Insert(h, 0, in)
		slices.SortStableFunc(h, func(a, b Installation) int { return cmp.Compare(b.At, a.At) })
	}
	passed := up.Bake != nil && up.Bake.Over && slices.Contains(up.Options.First, row.ID)
	failed := row.Host.Blame != nil && row.Host.Blame.InBake
	for i, in := range h {
		switch {
		case in.PassedBake != "":
		case passed && in.At <= up.Bake.At:
			h[i].PassedBake = PatchID(up)
		case failed && in.At <= row.Since && in.Shares(Changes(up)):
			h[i].FailedBake = cmp.Or(in.FailedBake, up.ID)
		}
	}
	return h
}

func installationOf(up *model.Upgrade, row model.Progress) Installation {
	order, work := up.Archive.Hosts, *row.Host
	work.Packages = Installed(row)
	in := Installation{Run: up.ID, At: row.Claimed, Packages: work.Packages, Sources: work.Sources,
		NoReboot: order.Reboot == model.RebootNever, RestartOthers: order.RestartOthers}
	if !Updates(up) {
		return in
	}
	in.Patch = PatchID(up)
	in.Undoable = len(Undoable(work)) > 0
	if row.Step == model.StepFailed || work.NeedsReboot != "" {
		in.Unbooted = work.Before.ID
	}
	return in
}

// Bounded drops the installations beyond the limits.
func (h Received) Bounded() Received {
	patches := map[string]bool{}
	packages := 0
	for i, in := range h {
		if in.Patch != "" {
			patches[in.Patch] = true
		}
		packages += len(in.Packages)
		if i == ReceivedLimit || len(patches) > 2 && packages > PackageLimit {
			return h[:i]
		}
	}
	return h
}

// Shares reports whether the installation has brought one of the versions in changes.
func (in Installation) Shares(changes []model.PackageChange) bool {
	return slices.ContainsFunc(changes, in.Brought)
}

// Brought reports whether the installation has brought the version of a change.
func (in Installation) Brought(change model.PackageChange) bool {
	return slices.ContainsFunc(in.Packages, func(one model.PackageChange) bool { return one.Name == change.Name && one.To == change.To })
}

// Of returns the installations of a patch.
func (h Received) Of(patch string) (some Received) {
	for _, in := range h {
		if in.Patch == patch {
			some = append(some, in)
		}
	}
	return some
}

// Packages returns the changes of all installations.
func (h Received) Packages() (all []model.PackageChange) {
	for _, in := range h {
		all = append(all, in.Packages...)
	}
	return all
}

// LastUndoable returns the newest installation that the host can undo of its last patch, unless an undo has followed.
func (h Received) LastUndoable() (_ Installation, found bool) {
	for _, in := range h {
		if in.Patch == h[0].Patch && in.Undoable {
			return in, true
		}
	}
	return Installation{}, false
}

// PatchedSince reports whether the newest installation belongs to another patch than one that has reached the host.
func (h Received) PatchedSince(patch string) bool {
	return len(h) > 0 && h[0].Patch != "" && h[0].Patch != patch
}
