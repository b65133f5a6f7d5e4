package control

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/theseusd/theseus/internal/text/natural"
	"github.com/theseusd/theseus/internal/text/timetext"
	"github.com/theseusd/theseus/internal/throttle"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/kind"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/peer"
	"github.com/theseusd/theseus/upgrader/preflight"
	"github.com/theseusd/theseus/upgrader/report"
	"github.com/theseusd/theseus/upgrader/rollout"
)

// pathCheck asks a member for a trial run now.
const pathCheck = "/upgrade/check"

// Report returns every obstacle to a start with the run options in body. It checks every participant, and
// runs the trial runs in parallel on those without hard findings. It records and changes nothing.
func (c *Checker) Report(ctx context.Context, body []byte) (model.CheckReport, error) {
	o, err := ParseStart(body, time.Now())
	if err != nil {
		return model.CheckReport{}, err
	}
	p, err := c.Look()
	if err != nil {
		return model.CheckReport{}, err
	}
	if ctx, err = meant(ctx, p, true); err != nil {
		return model.CheckReport{}, err
	}
	p, up, err := p.Target(ctx)
	if err != nil {
		return model.CheckReport{}, err
	}
	options, found, err := c.Obstacles(ctx, p, up, o, Everything)
	if err != nil {
		return model.CheckReport{}, err
	}
	p, up = Inspectable(p, up)
	return c.tryAll(ctx, p, up, options, found), nil
}

// The members of a large cluster may share machines, so only some do their trial runs at the same time.
const (
	trialsAtOnce  = 8
	trialSlotTime = 10 * time.Second
)

// tryAll runs the trial runs, and builds the report from their results and the findings in found.
func (c *Checker) tryAll(ctx context.Context, p ledger.Picture, up *model.Upgrade,
	o model.Options, found []model.Finding) model.CheckReport {
	r := model.CheckReport{Findings: findingsOf("", found), Members: []model.CheckMember{}}
	if up != nil {
		r.Version, r.Archive = up.Archive.Version, "sha256:"+up.Archive.Digest
	}
	limit := c.Jobs.TrialLimit()
	if up != nil {
		for _, b := range up.Archive.Services {
			limit += b.Timeout
		}
	}
	trying := throttle.New(trialsAtOnce, trialSlotTime)
	var wg sync.WaitGroup
	var mu sync.Mutex // guards r
	for _, m := range p.Members {
		row := model.CheckMember{ID: m.ID, Name: m.Name, Findings: findingsOf(m.Name, found)}
		wg.Go(func() {
			defer trying.Wait(ctx)()
			ctx, cancel := context.WithTimeout(ctx, limit)
			defer cancel()
			c.checkOne(ctx, p, up, o, m, &row)
			mu.Lock()
			defer mu.Unlock()
			r.Members = append(r.Members, row)
		})
	}
	wg.Wait()
	slices.SortFunc(r.Members, func(a, b model.CheckMember) int { return natural.Compare(a.Name+" "+a.ID, b.Name+" "+b.ID) })
	r.OK = len(r.Refusals()) == 0
	return r
}

// findingsOf returns the findings of one member, or of the cluster if member is "".
func findingsOf(member string, found []model.Finding) []model.Finding {
	own := []model.Finding{}
	for _, f := range found {
		if f.Member == member {
			own = append(own, f)
		}
	}
	return own
}

// checkOne runs the trial run on one member, or notes why it is skipped.
func (c *Checker) checkOne(ctx context.Context, p ledger.Picture, up *model.Upgrade,
	o model.Options, m model.Member, row *model.CheckMember) {
	switch {
	case slices.Contains(o.Exclude, m.ID):
		row.Note = "left out by the operator"
		return
	case up == nil:
		row.Note = "no upgrade is waiting to start: no trial run"
		return
	case kind.Of(up).HasPasses && !slices.ContainsFunc(m.Services, func(in model.Instance) bool { return up.Archive.Build(in.Service) != nil }):
		row.Note = "its host has not adopted " + up.Archive.Service
		return
	case InProgress(up):
		row.Note = "the upgrade is in progress, and has its own trial runs"
		c.findAbsent(ctx, up, m, row)
		return
	case slices.ContainsFunc(row.Findings, func(f model.Finding) bool { return f.Severity == model.Hard }):
		row.Note = "no trial run until the findings are fixed"
		return
	}
	var t preflight.TrialResult
	err := c.Cluster.Call(ctx, m.ID, pathCheck, ledger.Ask(c.Records, up), &t)
	if err != nil && o.Await > 0 && !peer.IsAnswer(err) {
		row.Note = fmt.Sprintf("does not answer: the start waits %s for it, and its trial run follows then", timetext.Span(o.Await))
		return
	}
	if err != nil {
		row.Findings = append(row.Findings, noTrial(m, err))
		return
	}
	for _, what := range t.Findings {
		row.Findings = append(row.Findings, model.Finding{Name: preflight.Trial, Severity: model.Hard, Member: m.Name, What: what,
			Remedy: "fix the cause, or stage another build"})
	}
	row.Replayed, row.Note, row.Took = t.Replayed, t.Note, t.Took.Round(time.Millisecond).String()
}

// findAbsent adds a finding if a participant of the running upgrade is down or unhealthy.
func (c *Checker) findAbsent(ctx context.Context, up *model.Upgrade, m model.Member, row *model.CheckMember) {
	if part := up.Member(m.ID); part == nil || !rollout.Included(*part) {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, peer.Limit)
	defer cancel()
	if _, err := peer.Ask(ctx, c.Cluster, m.ID); err != nil {
		f := peer.Finding(m, err)
		f.Name, f.Severity = preflight.Unreachable, model.Hard
		row.Findings = append(row.Findings, f)
	}
}

// noTrial returns the finding for a member whose trial run could not be requested.
func noTrial(m model.Member, err error) model.Finding {
	f := unreachableMember(m, err)
	if peer.IsAnswer(err) {
		f = model.Finding{Name: preflight.Trial, Severity: model.Hard, What: fmt.Sprintf("no trial run: %v", err), Remedy: "try again; its log may say more"}
	}
	f.Member = m.Name
	return f
}

func (c *Checker) answerCheck(ctx context.Context, in json.RawMessage) (any, error) {
	up, err := ledger.Asked(ctx, c.Records, in)
	if err != nil {
		return nil, err
	}
	if up.Phase.Status() == "working" {
		return nil, model.Problemf(model.Conflict, "the upgrade is in progress, and has its own trial runs: %s", report.Hint(up))
	}
	return c.Jobs.Try(ctx, up), nil
}

// releaseLine returns the release line of a version: 3.3 for 3.3.4.
func releaseLine(version string) string {
	major, rest, _ := strings.Cut(strings.TrimPrefix(version, "v"), ".")
	minor, _, _ := strings.Cut(rest, ".")
	return major + "." + minor
}
