// Package run implements `theseus run`, and holds what all kinds of run share in the CLI: their flags, following one to
// its end, and the tables of its status, history and receipt. A View supplies the parts that differ between kinds.
package run

import (
	"io"
	"slices"

	"github.com/theseusd/theseus/client"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/upgrader/report/view"
)

// View presents one run in the terms of its kind.
type View interface {
	// Traits names the run.
	Traits() Traits
	// Title names the run with its versions, or with the flags that only its kind has.
	Title(r view.Run) string
	// WriteMembers writes a row for each member, for -o wide.
	WriteMembers(w io.Writer, r view.Run)
	// WriteChanges writes the tables that `run show` adds to the summary.
	WriteChanges(w io.Writer, r view.Run)
	// WritePast writes the members of an entry in the history.
	WritePast(w io.Writer, p HistoryEntry)
	// WriteReceipt writes the members of a receipt.
	WriteReceipt(w io.Writer, r model.Receipt)
	// Live returns what a command adds to the transcript while it follows the run.
	Live() Live
	// WayBack says how far the run, which has failed, was taken back.
	WayBack() WayBack
}

// WayBack selects the exit code of a failed run.
type WayBack struct {
	Undone bool // no member keeps the change that has failed
	Failed bool // the rollback or the undo has failed
}

// Traits holds the names of a run, and selects the rows and the advice that apply to it.
type Traits struct {
	Noun      string // one word, such as "restart"
	Title     string // without an article, such as "restart of etcd"
	Upgrade   bool   // `theseus system upgrade` steers it, and may roll it back
	Versioned bool   // it has one version for all members
}

// Live holds the optional texts of a run in progress.
type Live struct {
	Wording
	Note         string // said once
	Interruption string // why the run itself may interrupt this command now
}

var kinds []func(client.Upgrade) View

// Register adds a kind of run. viewOf returns nil for a run of another kind. Call it from an init function.
func Register(viewOf func(client.Upgrade) View) { kinds = append(kinds, viewOf) }

// ViewOf returns the view of a run.
func ViewOf(u client.Upgrade) View {
	for _, viewOf := range kinds {
		if v := viewOf(u); v != nil {
			return v
		}
	}
	return upgradeView{u}
}

// upgradeView presents an upgrade of theseusd or of a service, and a service's restart.
type upgradeView struct{ run client.Upgrade }

func (v upgradeView) Traits() Traits {
	if v.run.Restart {
		return Traits{Noun: "restart", Title: "restart of " + v.run.Service, Versioned: true}
	}
	if !slices.Contains([]string{"", "upgrade", "service-upgrade"}, v.run.Kind) { // a kind without a View, as of a later release
		return Traits{Noun: v.run.Kind, Title: v.run.Kind}
	}
	return Traits{Noun: "upgrade", Title: "upgrade", Upgrade: true, Versioned: true}
}

func (upgradeView) Live() Live { return Live{} }

func (v upgradeView) WayBack() WayBack {
	if back := v.run.RollBack; back != "" {
		return WayBack{Undone: back == model.BackDone, Failed: back == model.BackFailed}
	}
	return WayBack{Undone: v.anyAt(model.StepReverted) && !v.anyAt(model.StepFailed, model.StepDone, model.StepSkipped)}
}

func (v upgradeView) anyAt(steps ...model.Step) bool {
	return slices.ContainsFunc(v.run.Nodes, func(n client.Node) bool { return slices.Contains(steps, model.Step(n.Step)) })
}
