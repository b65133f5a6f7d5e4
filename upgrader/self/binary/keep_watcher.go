package binary

import (
	"context"
	"log/slog"
	"time"
)

const watcherCheckInterval = 3 * time.Second

// KeepWatcher replaces the watcher of an open attempt if it is killed, and continues it if it is stopped, until ctx is done.
func (o *Own) KeepWatcher(ctx context.Context, log *slog.Logger) error {
	failed := false
	for Pause(ctx, watcherCheckInterval) {
		err := o.reviveWatcher()
		if err != nil && !failed {
			log.Error("could not restart the watcher; the daemon runs unwatched", "error", err)
		}
		failed = err != nil
	}
	return ctx.Err()
}

func (o *Own) reviveWatcher() error {
	o.arming.Lock()
	defer o.arming.Unlock()
	if _, open, err := o.Records().Attempt(); err != nil || !open {
		return err
	}
	o.watchers = ContinueKnownWatcher(o.Path, o.watchers)
	return ResumeWatcher(o.Path)
}
