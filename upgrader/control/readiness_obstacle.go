package control

import (
	"context"
	"slices"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/service/outage"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/jobs"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/preflight"
	"github.com/theseusd/theseus/upgrader/rollout"
)

// All obstacles to an upgrade are gathered here: from the records (CheckAgainstRecords), from each host
// (Config.Machine), and from the checks across members. Any of them can refuse an immediate or a scheduled
// start. The check operation reports all of them, and the plan and stage operations use subsets. So if a
// check passes, a start is accepted, and both use the same messages.

// Extent selects how many checks are run.
type Extent int

const (
	OnlyRecords Extent = iota // check only the records
	Quickly                   // also ask the members, unless the records already refuse the start
	Everything                // run all checks, even after a refusal
)

// Obstacles returns the effective options and the findings for a start of the staged upgrade with request o.
// It changes nothing.
func (c *Checker) Obstacles(ctx context.Context, p ledger.Picture, up *model.Upgrade,
	o StartRequest, e Extent) (model.Options, []model.Finding, error) {
	options, found := CheckAgainstRecords(p, up, c.Cluster.Voters(), o)
	ofReturn, err := ReturnFindings(c.Records, p, up, options)
	if err != nil {
		return options, nil, err
	}
	found = append(found, ofReturn...)
	if e != OnlyRecords && !InProgress(up) {
		restart, err := Restarting(c.Records)
		if err != nil {
			return options, nil, err
		}
		found = append(found, restart...)
	}
	if up != nil && rollout.OnlyMigrates(up) {
		return options, found, nil
	}
	if e == OnlyRecords || InProgress(up) || e == Quickly && preflight.Refuse(found) != nil {
		return options, found, nil
	}
	p, up = Inspectable(p, up)
	more, err := c.Members(ctx, p, up, options)
	if err != nil {
		return options, nil, err
	}
	found = append(found, more...)
	announced := slices.ContainsFunc(found, func(f model.Finding) bool { return f.Name == model.FindingOutage })
	options.NoOutage = up != nil && outage.Possible(up) && !announced
	found = append(found, refuseOutage(p, up, options, announced)...)
	switch {
	case e == Everything:
		found = append(found, c.Migrations(ctx, p, up, options)...)
		if up != nil {
			found = append(found, Undoable(up)...)
			found = append(found, NoWayBack(p, up)...)
		}
	case preflight.Refuse(found) == nil: // try the migrations only if nothing else refuses the start
		found = append(found, c.tryMigrations(ctx, p, up, options, runnableLimit).found...)
	}
	return options, found, nil
}

// Restarting returns the finding that refuses a run or a maintenance during a rolling restart of the members.
func Restarting(r ledger.Records) ([]model.Finding, error) {
	all, err := fsm.Read(r, (*fsm.View).Jobs)
	for _, j := range all {
		if j.Action == model.RestartAction && jobs.Active(&j) {
			return []model.Finding{preflight.Hard(preflight.UnderWay, "a rolling restart of the members is in progress",
				"wait for its end with `theseus jobs log "+j.ID+" --follow`")}, nil
		}
	}
	return nil, err
}
