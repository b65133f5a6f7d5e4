package report

import (
	"slices"

	"github.com/theseusd/theseus/internal/kind"
	"github.com/theseusd/theseus/internal/service/pass"
	"github.com/theseusd/theseus/internal/text/natural"
	"github.com/theseusd/theseus/internal/text/timetext"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/staging"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/rollout"
	"github.com/theseusd/theseus/upgrader/transcript"
)

// Profile renders the upgrade record as the tracking profile: the profile from which users and Digital
// Rebar's clients read an upgrade's state.
func Profile(p ledger.Picture) model.Profile {
	p = p.Whole()
	up := p.Upgrade
	params := map[string]any{
		"id":           up.ID,
		"kind":         kind.Of(up).ID,
		"status":       up.Status(),
		"transcript":   append([]string{}, up.Transcript...),
		"progress":     Percent(up),
		"archive":      "sha256:" + up.Archive.Digest,
		"from-version": up.From,
		"to-version":   up.Archive.Version,
		"completed":    up.Completed,
		"nodes":        nodes(p),
		"issues":       Issues(p),
	}
	addCourse(params, p)
	addRequests(params, p)
	params["rollback-possible"] = RollbackPossible(p)
	params["needs-operator"] = needsOperator(p)
	params["service"] = staging.Product
	if kind.Of(up).HasPasses {
		addPasses(params, up)
	}
	if up.Options.Beside() {
		params["selection"] = selectionOf(up.Options)
	}
	prof := model.Profile{Name: model.TrackingProfile, ReadOnly: true, Description: "The state of the system upgrade", Params: params}
	kind.Of(up).AddToProfile(up, &prof)
	prof.Fill()
	return prof
}

// addCourse adds the params that say what the upgrade has done, does now, and waits for.
func addCourse(params map[string]any, p ledger.Picture) {
	up := p.Upgrade
	if status := up.Status(); status == "finished" || status == "failed" {
		params["final-state"] = finalNow(up, p.Shown())
	}
	if up.Phase == model.PhaseRolling || up.Phase == model.PhaseReverting {
		node, state := working(p)
		if node != "" {
			params["working-node"] = node
		}
		params["working-state"] = state
	}
	if moves := handOversOf(up); len(moves) > 0 {
		params["hand-overs"] = moves
	}
	if up.Runs > 0 {
		params["started"], params["runs"] = up.Started, up.Runs
	}
	if outcome := outcomeOf(up); outcome != "" {
		params["outcome"] = outcome
	}
	if w := Waiting(p); w != nil {
		params["waiting-for"] = w
	}
	if up.Proof != nil {
		params["proof"] = proofOf(p)
	}
}

// addRequests adds the params that say what operators have requested.
func addRequests(params map[string]any, p ledger.Picture) {
	up := p.Upgrade
	if by := askedBy(up); by != "" {
		params["asked-by"] = by
	}
	if up.Paused != nil {
		params["paused"] = up.Paused
	}
	if back := rollbackOf(up); back != "" {
		params["roll-back"] = back
	}
	if up.Options.Window != "" {
		params["window"] = up.Options.Window
	}
	if flags := flagsOf(up.Options, p.Shown()); len(flags) > 0 {
		params["flags"] = flags
	}
	if p.Staging != nil { // the next package is being staged
		params["staging"] = stagingText(p)
	}
	if up.Schedule != nil {
		params["scheduled"] = scheduled{At: up.Schedule.At, By: up.Schedule.By, Options: optionsOf(up.Schedule.Options, p.Members)}
	}
}

// rollbackOf returns the state or result of an upgrade's rollback, or "" if it has none.
func rollbackOf(up *model.Upgrade) string {
	if up.Rollback != "" || up.Phase == model.PhaseReverting {
		return model.BackAsked
	}
	return up.Back
}

// proof is the param "proof": the result of the canary test.
type proof struct {
	Node     string   `json:"node"`
	At       string   `json:"at"`
	WayBack  bool     `json:"way-back"` // the previous binary can read the new one's records
	Findings []string `json:"findings"`
}

func proofOf(p ledger.Picture) proof {
	made := p.Upgrade.Proof
	return proof{Node: p.Members[made.Member].Name, At: made.At, WayBack: len(made.Findings) == 0, Findings: append([]string{}, made.Findings...)}
}

// node is one row of the param nodes.
type node struct {
	ID      string `json:"id"`
	Name    string `json:"name"`
	API     string `json:"api"`
	Version string `json:"version"`
	Image   string `json:"image"`
	Step    string `json:"step"`
	Since   string `json:"since"`
	Reason  string `json:"reason"`
	Attempt int    `json:"attempt"`
	Service string `json:"service,omitempty"` // the service that Version and Image refer to

	DebVersion string          `json:"deb-version,omitempty"`
	Host       *model.HostWork `json:"host,omitempty"` // in a patch or a reboot
	First      bool            `json:"first,omitempty"`
	Waits      string          `json:"waits,omitempty"`
	Overdue    bool            `json:"overdue,omitempty"`
	Claimed    string          `json:"claimed,omitempty"` // start of its last turn
	Settled    string          `json:"settled,omitempty"`

	Steps  []StepTime `json:"steps"`            // of this run
	Impact *Impact    `json:"impact,omitempty"` // absent if it was not probed in this run
}

// scheduled is the param "scheduled".
type scheduled struct {
	At      string      `json:"at,omitempty"` // RFC 3339; absent means as soon as the window opens
	By      string      `json:"by"`
	Options PastOptions `json:"options"`
}

// StepTime is the period that a member spent in one step.
type StepTime struct {
	Step  string `json:"step"`
	Began string `json:"began"`           // RFC 3339
	Ended string `json:"ended,omitempty"` // absent for the current step
	Took  string `json:"took,omitempty"`
}

// stepsOf returns each member's steps in the last run of an upgrade, by name.
func stepsOf(up *model.Upgrade) map[string][]StepTime {
	all := map[string][]StepTime{}
	for _, l := range lastRun(up, transcript.KindStep) {
		if row := slices.IndexFunc(up.Members, func(p model.Progress) bool { return p.Service == l.Service }); row < 0 && l.Service != "" {
			continue // the step belongs to another service's pass
		}
		steps := all[l.Member]
		if n := len(steps); n > 0 {
			steps[n-1].Ended, steps[n-1].Took = l.At, between(steps[n-1].Began, l.At)
		}
		all[l.Member] = append(steps, StepTime{Step: string(l.Step), Began: l.At})
	}
	return all
}

// lastRun returns the last run's transcript lines of one kind.
func lastRun(up *model.Upgrade, kind transcript.Kind) []transcript.Line {
	return slices.DeleteFunc(transcript.Read(up, nil), func(l transcript.Line) bool {
		return l.Kind != kind || timetext.Stored(l.At).Before(timetext.Stored(up.Started))
	})
}

// HandOver is a leadership transfer during an upgrade. From and To are member names.
type HandOver struct {
	From string `json:"from"`
	To   string `json:"to"`
	At   string `json:"at"` // RFC 3339; when the transfer ended
	Took string `json:"took"`
}

// handOversOf returns the leadership transfers of the last run.
func handOversOf(up *model.Upgrade) (all []HandOver) {
	for _, l := range lastRun(up, transcript.KindHandOver) {
		all = append(all, HandOver{From: l.Member, To: l.Leader, At: l.At, Took: l.Took})
	}
	return all
}

func nodes(p ledger.Picture) []node {
	up := pass.Shown(p.Upgrade)
	all, impacts, steps := []node{}, impactsOf(up), stepsOf(up)
	for _, row := range up.Members {
		m := p.Shown()[row.ID]
		u, row := kind.UnitOf(up, row, m), currentRow(p, row)
		all = append(all, node{ID: row.ID, Service: row.Service, Name: m.Name, API: m.API, Version: u.Version, DebVersion: u.DebVersion, Image: u.Image, Host: row.Host,
			First: slices.Contains(up.Options.First, row.ID), Waits: row.Waits, Overdue: overdue(up, row),
			Claimed: row.Claimed, Settled: row.Settled,
			Step: string(row.Step), Since: row.Since, Reason: row.Reason, Attempt: row.Attempt - row.Before, Steps: append([]StepTime{}, steps[m.Name]...), Impact: impacts[row.ID]})
	}
	slices.SortStableFunc(all, func(a, b node) int { return natural.Compare(a.Name, b.Name) })
	return all
}

// Percent returns an upgrade's progress. Finished members make up 90 percent, and verification the rest. A
// rollback starts again at 0.
func Percent(up *model.Upgrade) int {
	switch {
	case up.Rollback != "":
		return 0
	case up.Phase == model.PhaseFinished, up.Back == model.BackDone:
		return 100
	case up.Phase == model.PhaseReverting, up.Back == model.BackFailed:
		return rollbackPercent(up)
	}
	finished := 0
	for _, row := range up.Members {
		if rollout.Finished(row) {
			finished++
		}
	}
	return 90 * finished / max(1, len(up.Members))
}
