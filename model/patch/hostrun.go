package patch

import (
	"fmt"
	"slices"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/spec"
)

// Kind is a patch or a reboot.
var Kind = spec.Kind{
	ID: "hosts", Level: 8,
	Marks:   func(a model.Archive) bool { return a.Hosts != nil },
	Traits:  spec.Traits{AnyProcessResumes: true, TakesHost: true, Supersedes: true},
	Answers: answers{spec.Basic{Title: title}},
	Phrases: spec.Phrases{
		Check: "the checks and downloads", OwnCheck: "its checks and downloads", Checks: "all checks",
		NoRollback:      "a patch or a reboot cannot be undone as a whole; a host that was enabled with --undo takes its own failed turn back",
		AfterCompletion: "`theseus run receipt` names the old versions, and `theseus host undo` reinstalls those that the hosts have kept",
	},
}

// IsPatch reports whether a run is of this kind. up may be nil.
func IsPatch(up *model.Upgrade) bool { return up != nil && Kind.Marks(up.Archive) }

// Updates reports whether a run installs newer versions: it is a patch, and not an undo.
func Updates(up *model.Upgrade) bool {
	return IsPatch(up) && up.Archive.Hosts.Patch && !up.Archive.Hosts.Undo
}

func title(a model.Archive) string { return a.Hosts.Title() }

type answers struct{ spec.Basic }

func (answers) Variant(a model.Archive) string    { return a.Hosts.Noun() }
func (answers) StoresFile(a model.Archive) bool   { return a.Hosts.Offline }
func (answers) Only(a model.Archive) []string     { return a.Hosts.Only }
func (answers) Idle(row model.Progress) bool      { return row.Host != nil && row.Host.Empty() }
func (answers) Recovered(row model.Progress) bool { return TakenBack(row) }

// LeavesSilentHosts holds for a scheduled patch, which nobody watches, and for the undo of a run, which is urgent.
func (answers) LeavesSilentHosts(a model.Archive) bool {
	return a.Hosts.Scheduled != nil || a.Hosts.UndoOf != ""
}

// MayReboot holds for most patches, because a patch learns only after its installation whether it reboots.
func (answers) MayReboot(a model.Archive) bool { return a.Hosts.Reboot != model.RebootNever }

func (answers) Reboots(a model.Archive, row model.Progress) bool {
	planned := row.Host != nil && row.Host.Reboot
	return planned || a.Hosts.Reboot == model.RebootAlways
}

// Carried leaves out long lists of CVE ids. A start carries the work of all finished hosts in one command, and a kernel
// names thousands.
func (answers) Carried(w model.HostWork) model.HostWork {
	const most = 100
	w.Fixes = slices.Clone(w.Fixes)
	for i, f := range w.Fixes {
		if len(f.CVEs) > most {
			w.Fixes[i] = model.Fixes{Packages: f.Packages, Unknown: "an earlier start has installed it: see `theseus host history`"}
		}
	}
	return w
}

// Work does not depend on who has started a run.
func (answers) Work(a model.Archive) string {
	order := *a.Hosts
	order.Scheduled, order.Continues = nil, ""
	return fmt.Sprintf("hosts %+v", order)
}
