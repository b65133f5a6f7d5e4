package haproxy

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/theseusd/theseus/internal/os/sleep"
	"github.com/theseusd/theseus/internal/service/recipes/driver"
)

// firstChecksLimit ends the wait for servers with a long check interval.
const firstChecksLimit = 30 * time.Second

// awaitFirstChecks waits until a new HAProxy has checked each server. Until then it takes them all for up, and would send
// writes to a replica.
func awaitFirstChecks(ctx context.Context, in *driver.Instance) error {
	c, err := readConfig(in)
	if err != nil {
		return err
	}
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

// hasUnchecked reads the answer to show stat. A star precedes the result of the last check while the next one runs.
func hasUnchecked(stats string) bool {
	header, rows, _ := strings.Cut(stats, "\n")
	column := slices.Index(strings.Split(header, ","), "check_status")
	for row := range strings.Lines(rows) {
		fields := strings.Split(row, ",")
		if column >= 0 && column < len(fields) && strings.TrimPrefix(fields[column], "* ") == "INI" {
			return true
		}
	}
	return false
}
