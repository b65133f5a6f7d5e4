package simulation

import (
	"context"
	"slices"
	"time"

	"github.com/theseusd/theseus/model"
)

// This file is the judge's knowledge of blackouts, alerts and approvals.

type blackout struct {
	on          string
	from, until time.Time
}

// monitoring is the Prometheus of a year.
type monitoring struct {
	source   *model.AlertSource // nil if Theseus does not ask it
	incident *incident          // nil while all is well
	fired    map[string]int     // by series
}

// incident is a time in which a series fires, or in which the alerts are unknown.
type incident struct {
	series   string // "" if they are unknown
	lostURL  bool   // that is because of a restore
	since    time.Time
	accepted []string // the IDs of the runs that may go on
}

// alertLag is how long Theseus may take to act on an incident.
const alertLag = 10 * time.Second

// consent is an approval of a version, for a schedule or for one run.
type consent struct {
	scope string
	*simulationRelease
}

func scopeOf(up *model.Upgrade) string {
	if s := up.Archive.Hosts.Scheduled; s != nil {
		return "schedule " + s.Schedule
	}
	return up.ID
}

func (p *process) askPrometheus(ctx context.Context, _ model.AlertServer, _ string) ([]string, error) {
	defer p.w.lock()()
	switch in := p.w.judge.incident; {
	case in == nil, in.lostURL:
		return nil, ctx.Err()
	case in.series == "":
		return nil, errDown
	default:
		return []string{in.series}, nil
	}
}

func (j *judge) inBlackout(m *member) bool {
	return slices.ContainsFunc(j.blackouts, func(b blackout) bool {
		return time.Now().After(b.from) && time.Now().Before(b.until) && (b.on == "" || j.matches(b.on, m))
	})
}

func (j *judge) inIncident(m *member) bool {
	return j.incident != nil && time.Since(j.incident.since) > alertLag && (j.source.On == "" || j.matches(j.source.On, m))
}

// checkUnheld requires that only an undo begins a turn in a blackout or an incident, unless the operator has accepted that.
func (j *judge) checkUnheld(up *model.Upgrade, m *member) {
	switch {
	case up.Archive.Hosts.Undo:
	case j.inBlackout(m) && !slices.Contains(j.optionsOf(up).Ignore, model.IgnoreBlackout):
		j.w.fail("%s begins a turn in a blackout", m.id)
	case j.inIncident(m) && !slices.Contains(j.incident.accepted, up.ID):
		j.w.fail("%s begins a turn while an alert fires, or the alerts are unknown", m.id)
	}
}

// guarded reports whether a schedule gives a host only approved versions.
func (j *judge) guarded(m *member) bool {
	for _, s := range j.schedules {
		if s.Options.RequireApproval && j.covers(*s.Options, m) && !j.matches(s.Options.First, m) {
			return true
		}
	}
	return false
}

// noteApproval records the approval of a version. A waiver covers only its present installations.
func (j *judge) noteApproval(up *model.Upgrade, r *simulationRelease, waives bool) {
	c := consent{scopeOf(up), r}
	j.approved[c] = true
	delete(j.takenBack, c)
	if !waives {
		return
	}
	j.waived[c] = true
	for _, m := range j.w.members {
		t := j.trialOf(m, r)
		t.waivedFor = append(t.waivedFor, c.scope)
	}
}

// noteWithheld takes back the approvals of the versions that are withheld now.
func (j *judge) noteWithheld() {
	if len(j.approved) == 0 {
		return
	}
	all, err := j.w.records.View().Withheld()
	if err != nil {
		j.w.fail("read the withheld versions: %v", err)
	}
	for _, w := range all {
		for _, name := range withSiblings(w.Package) {
			for n, r := range j.w.archive[name] {
				if w.Version == "" || number(w.Version) == n {
					j.takeBack(r)
				}
			}
		}
	}
}

func (j *judge) takeBack(r *simulationRelease) {
	for c := range j.approved {
		if c.simulationRelease == r {
			j.takenBack[c] = true
		}
	}
}

// hasBaked reports whether a first host has run a version for as long as a run requires.
func (j *judge) hasBaked(up *model.Upgrade, first *member, r *simulationRelease) bool {
	t := j.trialOf(first, r)
	return t.healthy >= bakeOf(j.optionsOf(up)) || t.healthy > 0 && slices.Contains(t.waivedFor, scopeOf(up))
}
