package control

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os/exec"
	"time"

	"github.com/theseusd/theseus/internal/text/timetext"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/rollout"
)

// pathEstimate asks a member to estimate the work of the staged migrations.
const pathEstimate = "/upgrade/estimate"

const (
	// estimateLimit is the timeout for a package's estimates in a check report.
	estimateLimit = 20 * time.Second
	// runnableLimit is the timeout for the estimates before a start. A start only checks that the
	// migrations can be executed.
	runnableLimit = 3 * time.Second
	// samples is how many writes are timed.
	samples = 5
)

// EstimateQuestion requests estimates for an upgrade's migrations.
type EstimateQuestion struct {
	ledger.Question
	Within time.Duration `json:"within"`
}

// Estimate is a migration's estimate of its work on one member.
type Estimate struct {
	Name    string        `json:"name"`
	Items   int64         `json:"items"`
	Commits int64         `json:"commits"`
	Took    time.Duration `json:"took"`  // time to read all items
	Error   string        `json:"error"` // why there is no estimate, or ""
	Unfit   bool          `json:"unfit"` // it cannot be executed on this member
}

func (c *Checker) answerEstimate(ctx context.Context, in json.RawMessage) (any, error) {
	var q EstimateQuestion
	if err := json.Unmarshal(in, &q); err != nil {
		return nil, model.Problemf(model.Malformed, "decode the request: %v", err)
	}
	up, err := ledger.Asked(ctx, c.Records, in)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeoutCause(ctx, q.Within, fmt.Errorf("it was not done within %s", timetext.Span(q.Within)))
	defer cancel()
	all := []Estimate{}
	for _, name := range rollout.Unfinished(up, model.Expand, model.Migrate) {
		all = append(all, c.estimateOne(ctx, up, *up.Archive.Migration(name)))
	}
	return all, nil
}

// estimateOne runs one migration's estimate. A migration that starts counts as runnable even if it then
// fails, since it may not support estimates.
func (c *Checker) estimateOne(ctx context.Context, up *model.Upgrade, m model.Migration) Estimate {
	if ctx.Err() != nil {
		return Estimate{Name: m.Name, Error: "earlier migrations used up the time limit"}
	}
	began := time.Now()
	estimate, err := c.Migrator.Estimate(ctx, up, m)
	e := Estimate{Name: m.Name, Items: estimate.Items, Commits: estimate.Commits, Took: time.Since(began)}
	if err != nil {
		var ended *exec.ExitError
		e.Error, e.Unfit = ledger.Brief(err), !errors.As(err, &ended) && ctx.Err() == nil
	}
	return e
}
