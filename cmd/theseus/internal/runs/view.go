// Package runs implements `theseus run`, and holds what all kinds of run share in the CLI: their flags, following one to
// its end, and the tables of its status, history and receipt. A View supplies the parts that differ between kinds.
package runs

import (
	"cmp"
	"fmt"
	"io"
	"slices"

	"github.com/theseusd/theseus/client"
	"github.com/theseusd/theseus/cmd/theseus/live"
	"github.com/theseusd/theseus/internal/member/legacy"
	"github.com/theseusd/theseus/model"
)

// View presents one run in the terms of its kind.
type View interface {
	// Traits names the run.
	Traits() Traits
	// WriteStatus writes the table of `run show`.
	WriteStatus(w io.Writer)
	// WriteWhy writes the table of `run why`.
	WriteWhy(w io.Writer)
	// WritePast writes the members of an entry in the history.
	WritePast(w io.Writer, p HistoryEntry)
	// WriteReceipt writes the members of a receipt.
	WriteReceipt(w io.Writer, r model.Receipt)
	// Live returns what a command adds to the transcript while it follows the run.
	Live() Live
	// Line returns a transcript line as such a command prints it. onScreen says that a screen shows Live.Cause.
	Line(line string, onScreen bool) string
	// OtherIssues returns the issues that do not repeat the run's failure.
	OtherIssues(issues []string) []string
	// Failure returns the error for the run, which has failed.
	Failure() *Failed
}

// Traits holds the names of a run, and selects the rows and the advice that apply to it.
type Traits struct {
	Noun      string // one word, such as "restart"
	Title     string // without an article, such as "restart of etcd"
	Upgrade   bool   // `theseus system upgrade` steers it, and may roll it back
	Versioned bool   // it has one version for all members
	Settled   bool   // it has failed, but leaves nothing that an operator has to do
}

// Live holds the optional texts of a run in progress.
type Live struct {
	live.Wording
	Note         string // said once
	Cause        string // of the turns that have failed so far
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

func (upgradeView) Live() Live                           { return Live{} }
func (upgradeView) Line(line string, _ bool) string      { return line }
func (upgradeView) OtherIssues(issues []string) []string { return issues }

func (v upgradeView) Failure() *Failed {
	u := v.run
	// After a rollback the previous release answers, and releases up to 1.6 leave the cause out.
	u.FinalState = legacy.WithRollbackCause(u.FinalState, u.RollBack, u.Transcript)
	e := NewFailed(u)
	ahead := NamesAt(u, model.StepDone, model.StepSkipped)
	if ahead != "" && u.RollBack == "" && v.Traits().Upgrade {
		e.Text += fmt.Sprintf("; on %s: %s", cmp.Or(u.To, "the new version"), ahead)
	}
	e.Undone = u.RollBack == model.BackDone
	if u.RollBack == "" {
		e.Undone = v.anyAt(model.StepReverted) && !v.anyAt(model.StepFailed, model.StepDone, model.StepSkipped)
	}
	switch {
	case e.Undone && u.OfService(): // the hosts may have had different previous versions
		e.Remedy = "every host runs its previous version; " + e.Remedy
	case e.Undone && u.From != "":
		e.Remedy = "every member runs " + u.From + " now; " + e.Remedy
	}
	return e
}

func (v upgradeView) anyAt(steps ...model.Step) bool {
	return slices.ContainsFunc(v.run.Nodes, func(n client.Node) bool { return slices.Contains(steps, model.Step(n.Step)) })
}
