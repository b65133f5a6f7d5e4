package jobs

import (
	"context"
	"fmt"
	"log/slog"
	"time"

	"github.com/theseusd/theseus/internal/os/sleep"
)

// Poll calls do, with a pause between calls, until ctx is done. It logs a failure with the message
// unless the previous call failed in the same way.
func Poll(ctx context.Context, pause time.Duration, log *slog.Logger, message string, do func(context.Context) error) error {
	for logged := ""; ; {
		err := do(ctx)
		if err != nil && ctx.Err() == nil && err.Error() != logged {
			log.Warn(message, "error", err)
		}
		logged = fmt.Sprint(err)
		if !sleep.For(ctx, pause) {
			return ctx.Err()
		}
	}
}
