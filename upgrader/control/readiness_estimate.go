package control

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/theseusd/theseus/internal/text/timetext"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/peer"
	"github.com/theseusd/theseus/upgrader/preflight"
	"github.com/theseusd/theseus/upgrader/rollout"
)

// estimates collects the members' estimates for the staged migrations.
type estimates struct {
	checker *Checker
	upgrade *model.Upgrade
	options model.Options

	mu      sync.Mutex // guards the fields below
	slowest map[string]Estimate
	why     map[string]string // by migration, why it has no estimate
	found   []model.Finding
}

// tryMigrations has every voter estimate the staged migrations, since any of them may lead and run them.
func (c *Checker) tryMigrations(ctx context.Context, p ledger.Picture, up *model.Upgrade,
	o model.Options, within time.Duration) *estimates {
	e := &estimates{checker: c, upgrade: up, options: o, slowest: map[string]Estimate{}, why: map[string]string{}}
	if up == nil || up.OfServices() || len(rollout.Unfinished(up, model.Expand, model.Migrate)) == 0 {
		return e
	}
	var wg sync.WaitGroup
	for _, m := range p.Without(o.Exclude...).Members {
		if !m.Observer {
			wg.Go(func() { e.ask(ctx, m, within) })
		}
	}
	wg.Wait()
	return e
}

// ask requests one member's estimates. It skips a member that does not answer, because other checks report
// that.
func (e *estimates) ask(ctx context.Context, m model.Member, within time.Duration) {
	ctx, cancel := context.WithTimeout(ctx, within+peer.Limit)
	defer cancel()
	var all []Estimate
	if err := e.checker.Cluster.Call(ctx, m.ID, pathEstimate, EstimateQuestion{Question: ledger.Ask(e.checker.Records, e.upgrade), Within: within}, &all); err != nil {
		return
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	for _, one := range all {
		e.add(m, one)
	}
}

// add records one member's estimates. It keeps the slowest, since any member may become the leader and run
// the migration.
func (e *estimates) add(m model.Member, one Estimate) {
	switch {
	case one.Unfit:
		e.found = append(e.found, model.Finding{Name: preflight.Migrations, Severity: model.Hard, Member: m.Name,
			What:   fmt.Sprintf("the migration %s cannot be run there: %s", one.Name, one.Error),
			Remedy: "stage a package whose migrations run on " + m.Platform + " and need no other files, or fix the cause"})
	case one.Error != "":
		e.why[one.Name] = m.Name + ": " + one.Error
	case one.Took >= e.slowest[one.Name].Took:
		e.slowest[one.Name] = one
	}
}

// Migrations returns findings for the members that cannot run the staged migrations, or else an estimate of
// their size and duration.
func (c *Checker) Migrations(ctx context.Context, p ledger.Picture, up *model.Upgrade, o model.Options) []model.Finding {
	e := c.tryMigrations(ctx, p, up, o, estimateLimit)
	if e.upgrade == nil || e.upgrade.OfServices() { // a service's commands give no estimate
		return nil
	}
	names := rollout.Unfinished(e.upgrade, model.Expand, model.Migrate)
	if len(names) == 0 || len(e.found) > 0 {
		return e.found
	}
	if reason := e.missing(names); reason != "" {
		return []model.Finding{{Name: preflight.Migrations, Severity: model.Advice, What: "the migration time could not be estimated: " + reason}}
	}
	cost, err := c.writeCost(ctx)
	if err != nil {
		return []model.Finding{{Name: preflight.Migrations, Severity: model.Advice, What: fmt.Sprintf("the migration time could not be estimated: time a write: %v", err)}}
	}
	return []model.Finding{e.forecast(names, cost)}
}

func (e *estimates) missing(names []string) string {
	for _, name := range names {
		if _, ok := e.slowest[name]; ok {
			continue
		}
		if why, reported := e.why[name]; reported {
			return fmt.Sprintf("%s on %s", name, why)
		}
		return name + ": no member that may run it has answered"
	}
	return ""
}

// writeCost measures the median duration of an empty write.
func (c *Checker) writeCost(ctx context.Context) (time.Duration, error) {
	var took []time.Duration
	for range samples {
		began := time.Now()
		if err := c.Propose(ctx, fsm.OpProbe, fsm.Probe{Member: c.Self.ID}); err != nil {
			return 0, err
		}
		took = append(took, time.Since(began))
	}
	slices.Sort(took)
	return took[samples/2], nil
}

// forecast estimates a migration's minimum duration: the measured time to read all items, plus one empty
// commit per write. In background mode a migration spends as much time pausing as working.
func (e *estimates) forecast(names []string, cost time.Duration) model.Finding {
	var items, commits int64
	var read time.Duration
	for _, name := range names {
		one := e.slowest[name]
		items, commits, read = items+one.Items, commits+one.Commits, read+one.Took
	}
	complete := read + time.Duration(commits)*cost
	background, how := 2*complete, "pausing half of the time"
	if rate := e.options.Throttle; rate > 0 {
		complete = max(complete, time.Duration(float64(items)/float64(rate)*float64(time.Second)))
		background, how = complete, fmt.Sprintf("at most %d items per second", rate)
	}
	return model.Finding{Name: preflight.Migrations, Severity: model.Advice,
		What: fmt.Sprintf("%s: %d items are to be migrated in %d writes. In mode complete that takes about %s at least, and other writes are refused meanwhile; in mode background about %s, %s, while the cluster serves",
			strings.Join(names, ", "), items, commits, formatRoughly(complete), formatRoughly(background), how),
		Measured: fmt.Sprintf("%s per write, %s to read all items", cost.Round(10*time.Microsecond), read.Round(time.Millisecond)),
		Remedy:   "choose with `--mode complete` or `--mode background`"}
}

// formatRoughly formats d with a precision that suits an estimate.
func formatRoughly(d time.Duration) string {
	switch {
	case d < time.Second:
		return "a second"
	case d < 2*time.Minute:
		return d.Round(time.Second).String()
	}
	return timetext.Span(d.Round(time.Minute))
}
