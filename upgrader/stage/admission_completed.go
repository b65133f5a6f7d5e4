package stage

import (
	"cmp"
	"context"
	"time"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/upgrader/report"
)

// completionLimit is how long to wait for an imminent completion.
const completionLimit = 10 * time.Second

// Completed returns an error while the previous upgrade can be rolled back or waits for members, because
// staging the next package would silently complete that upgrade.
func (c *Admission) Completed(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, completionLimit)
	defer cancel()
	for {
		changed := c.Records.Changed()
		p, err := c.snapshot()
		if err != nil {
			return err
		}
		up := cmp.Or(p.Default(), p.Release)
		if up == nil || up.Phase != model.PhaseFinished || up.Completed {
			return nil
		}
		if !report.CompletesNext(p, up) {
			return report.RefuseUncompleted(p, up)
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return report.RefuseUncompleted(p, up)
		}
	}
}
