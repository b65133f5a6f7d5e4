package evidence

import (
	"cmp"
	"slices"
	"strings"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/kind"
)

// Package fsm applies the log with this file, so a change of its results needs a new protocol level.

// Host is the last recorded state of a host. Its times are RFC 3339 in UTC, so that they compare as texts.
type Host struct {
	Revision int    `json:"revision"` // counts the writes
	Recorded string `json:"recorded"` // the first write
	Heard    string `json:"heard"`    // the last observation; empty if there were only turns
	Settled  string `json:"settled"`  // the last observation that found no replaced code running

	Refreshed    string              `json:"refreshed"`
	Distribution string              `json:"distribution"`
	Boot         model.Boot          `json:"boot"`
	Installed    map[string]string   `json:"installed,omitempty"`
	Pending      []model.DatedUpdate `json:"pending,omitempty"`
	Fixes        []model.Fixes       `json:"fixes,omitempty"`
	// Former holds each package's last update that is no longer pending, so that an undone one keeps its age. For a superseded
	// update it holds the step to the newer version.
	Former []model.DatedUpdate `json:"former,omitempty"`
	// Turns holds the changes that turns have made since Heard, oldest first.
	Turns []model.PackageChange `json:"turns,omitempty"`
}

// firstSeen returns since when an update has been pending, at the latest since the given time. A newer version keeps the
// age of the one that it supersedes, unless it is the first with a security fix.
func (h *Host) firstSeen(one model.PackageChange, latest string) string {
	for _, list := range [][]model.DatedUpdate{h.Pending, h.Former} {
		for _, old := range list {
			if old.Name == one.Name && (old.To == one.To || old.From == one.From && (old.Security || !one.Security)) {
				latest = min(latest, old.FirstSeen)
			}
		}
	}
	return latest
}

// failureLimit is how many bytes of a failure's reason are kept.
const failureLimit = 500

// AddTurn notes a turn that has ended, and returns its entry for the history.
func (h *Host) AddTurn(run *model.Upgrade, row model.Progress, by string) model.HostChange {
	c := model.HostChange{Kind: model.ChangeKind(kind.Noun(run)), Began: row.Claimed, Ended: row.Settled, Run: run.RunID(), By: by}
	if row.Step == model.StepFailed {
		c.Failure = shortened(row.Reason)
	}
	w := row.Host
	if w == nil || w.After == (model.Boot{}) { // w is only a plan; the next observation finds what became of it
		return c
	}
	c.Fixes = w.Fixes
	c.Restarted = slices.Concat(w.Restart, w.Others)
	if w.Reboot {
		c.Booted = w.After.Kernel
		h.Boot = w.After
	}
	for _, one := range w.Packages {
		dated := model.DatedUpdate{PackageChange: one, Reverted: w.Undo != nil && slices.Contains(w.Undo.Reverted, one.Name)}
		if c.Kind == model.ChangePatch && one.From != "" {
			dated.FirstSeen = h.firstSeen(one, run.Started)
			h.remember(dated)
		}
		if !dated.Reverted && h.Heard != "" {
			h.Turns = append(h.Turns, one)
		}
		c.Packages = append(c.Packages, dated)
	}
	return c
}

func shortened(failure string) string {
	if len(failure) <= failureLimit {
		return failure
	}
	return strings.ToValidUTF8(failure[:failureLimit], "") + " ..."
}

// Release returns the entry for a row that has ended in an upgrade of services. b is the build of the row's service.
func Release(run *model.Upgrade, row model.Progress, b model.ServiceBuild) model.HostChange {
	c := model.HostChange{Kind: model.ChangeRelease, Began: cmp.Or(row.Claimed, row.Settled), Ended: row.Settled, Run: run.RunID(),
		By: cmp.Or(run.Asked, run.StartedBy, run.By)}
	from, to := model.VersionLabel(row.From, row.FromDeb), model.VersionLabel(b.Version, b.DebVersion)
	switch row.Step {
	case model.StepDone:
		c.Restarted = []string{b.Name + " on " + to + ", after " + from}
		return c
	case model.StepReverted:
		c.Restarted = []string{b.Name + " on " + from + ", in place of " + to}
	}
	if row.Reason != "" {
		c.Failure = shortened(b.Name + " " + to + ": " + row.Reason)
	}
	return c
}

func (h *Host) remember(one model.DatedUpdate) {
	h.Former = slices.DeleteFunc(h.Former, func(old model.DatedUpdate) bool { return old.Name == one.Name })
	h.Former = append(h.Former, one)
}
