package haproxy

import (
	"context"
	"slices"
	"time"

	"github.com/theseusd/theseus/host/recipe/driver"
	"github.com/theseusd/theseus/internal/os/sleep"
)

// firstChecksLimit ends the wait for servers with a long check interval.
const firstChecksLimit = 30 * time.Second

// awaitFirstChecks waits until a new HAProxy has checked each server. Until then it takes them all for up, and would send
// writes to a replica.
func awaitFirstChecks(ctx context.Context, in *driver.Instance, c config) error {
	for end := time.Now().Add(firstChecksLimit); time.Now().Before(end); {
		stats, err := ask(ctx, in, c, "show stat")
		if err != nil || !hasUnchecked(stats) {
			break // the probe reports an HAProxy that does not answer
		}
		if err := sleep.OrErr(ctx, 200*time.Millisecond); err != nil {
			return err
		}
	}
	return nil
}

// hasUnchecked reads the answer to show stat.
func hasUnchecked(stats string) bool {
	return slices.ContainsFunc(parseStats(stats), statsRow.unchecked)
}
