package control

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/theseusd/theseus/internal/text/natural"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/kind"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/peer"
	"github.com/theseusd/theseus/upgrader/preflight"
	"github.com/theseusd/theseus/upgrader/report"
	"github.com/theseusd/theseus/upgrader/rollout"
	"github.com/theseusd/theseus/upgrader/stage"
)

// round is one preflight check of all participants in an upgrade.
type round struct {
	checker *Checker
	ledger.Picture
	Upgrade *model.Upgrade // nil if nothing is staged
	options model.Options

	mu       sync.Mutex // guards the fields below
	found    []model.Finding
	readings []preflight.Reading
	answered []model.Member
}

// Members returns the participants' obstacles to the staged upgrade, or to any upgrade if none is staged. It
// changes nothing.
func (c *Checker) Members(ctx context.Context, p ledger.Picture, up *model.Upgrade, o model.Options) ([]model.Finding, error) {
	p, err := ledger.WithPast(c.Records, p, p.Above)
	if err != nil {
		return nil, err
	}
	r := &round{checker: c, Picture: p, Upgrade: up, options: o}
	if !kind.Of(up).MovesCluster {
		r.found = c.Jobs.Findings(ctx, p, up, o)
		r.applyIgnores()
		return r.found, nil
	}
	peer.Everyone(ctx, r.Without(o.Exclude...).Members, func(ctx context.Context, m model.Member) []string {
		r.gather(ctx, m)
		return nil
	})
	r.addQuorumAdvice()
	r.found = append(r.found, preflight.Offsets(r.readings)...)
	r.found = append(r.found, c.checkQuorum(ctx, p, o)...)
	r.found = append(r.found, r.compareRecords(ctx)...)
	r.found = append(r.found, report.UnmetMigrations(p, up)...)
	for _, look := range []func() ([]model.Finding, error){r.checkPrevious, r.checkLeftoverMigrations, r.checkRequirements, r.checkProfileSizes} {
		found, err := look()
		if err != nil {
			return nil, err
		}
		r.found = append(r.found, found...)
	}
	r.applyIgnores()
	slices.SortFunc(r.found, func(a, b model.Finding) int {
		return cmp.Or(natural.Compare(a.Member, b.Member), natural.Compare(a.Name, b.Name), strings.Compare(a.What, b.What))
	})
	return r.found, nil
}

// gather collects the findings for one member.
func (r *round) gather(ctx context.Context, m model.Member) {
	reading, found, err := r.ask(ctx, m)
	if err != nil && r.options.Await == 0 { // with --await, it may come back later
		found = append(found, r.unreachableFinding(m, err))
	}
	found = append(found, r.recordFindings(m)...)
	for i := range found {
		found[i].Member = m.Name
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.found = append(r.found, found...)
	if err == nil {
		r.answered = append(r.answered, m)
	}
	if reading.Member != "" {
		r.readings = append(r.readings, reading)
	}
}

// ask has a member run the preflight checks on its host.
func (r *round) ask(ctx context.Context, m model.Member) (preflight.Reading, []model.Finding, error) {
	asked, began := preflight.Wall(), time.Now()
	var a PreflightAnswer
	err := r.checker.Cluster.Call(ctx, m.ID, pathMachine, r.question(m), &a)
	if err != nil {
		return preflight.Reading{}, nil, err
	}
	return preflight.Reading{Member: m.Name, Asked: asked, Heard: a.Heard, Said: a.Said, Answered: asked.Add(time.Since(began))}, a.Findings, nil
}

func (r *round) question(m model.Member) PreflightQuestion {
	if r.Upgrade == nil {
		return PreflightQuestion{}
	}
	q := AsksFor(r.Upgrade.Archive)
	q.Image = r.Upgrade.Archive.Images[m.Platform]
	return q
}

// unreachableMember returns the finding for a participant that does not answer or is unhealthy.
func unreachableMember(m model.Member, err error) model.Finding {
	f, help := peer.Finding(m, err), "start it"
	if peer.IsAnswer(err) {
		help = "fix that"
	}
	f.Name, f.Severity = preflight.Unreachable, model.Hard
	f.Remedy = fmt.Sprintf("%s; or leave it out with --exclude %s, then it is upgraded when it is back; or remove it with `theseus system ha remove %s`", help, m.Name, m.Name)
	return f
}

// unreachableFinding is like unreachableMember, but also suggests --await, except for a staging.
func (r *round) unreachableFinding(m model.Member, err error) model.Finding {
	f := unreachableMember(m, err)
	if !r.forStage() {
		f.Remedy += "; or start with --await 30m to wait for it"
	}
	return f
}

// forStage reports whether the round is for a staging, which restarts no member.
func (r *round) forStage() bool { return r.Upgrade != nil && r.Upgrade.ID == "" }

// recordFindings returns the findings that follow from a member's record.
func (r *round) recordFindings(m model.Member) (found []model.Finding) {
	for _, issue := range m.Issues {
		if issue == rollout.LostBinary(m) {
			continue // a lost previous binary does not prevent an upgrade
		}
		found = append(found, model.Finding{Name: preflight.Issues, Severity: model.Soft, What: issue, Remedy: "fix the cause"})
	}
	if r.Upgrade == nil || m.Version == r.Upgrade.Archive.Version || m.Image == r.Upgrade.Archive.Images[m.Platform] {
		return found // it already runs the target
	}
	alone := r.Picture
	alone.Members = map[string]model.Member{m.ID: m}
	for _, reason := range stage.Refusals(alone, r.Upgrade.Archive) {
		found = append(found, model.Finding{Name: preflight.Version, Severity: model.Hard, What: strings.TrimPrefix(reason, m.Name+": "),
			Measured: m.Version, Limit: r.Upgrade.Archive.Version, Remedy: "stage a version that it can be upgraded to"})
	}
	return found
}

// applyIgnores marks the soft findings that the run options ignore, and adds the --ignore hint to the others.
func (r *round) applyIgnores() {
	for i, f := range r.found {
		switch {
		case f.Severity != model.Soft:
		case slices.Contains(r.options.Ignore, f.Name):
			r.found[i].Ignored = true
		case f.Name != preflight.Quorum: // a quorum finding's remedy already has the --ignore hint
			r.found[i].Remedy += "; or accept it with --ignore " + f.Name
		}
	}
}
