package upgrade

import (
	"context"
	"errors"
	"time"

	"github.com/theseusd/theseus/client"
	"github.com/theseusd/theseus/cmd/theseus/cli"
	"github.com/theseusd/theseus/model"
)

// uploadWaits explains why an upload stands still.
type uploadWaits struct {
	api      *client.Client
	progress *cli.Progress
	digest   string // of the upload; "" if it is streamed

	told    string // the last explanation
	begun   bool   // the upload's own staging was reported
	awaited string // what that staging waited for at the last look
}

// explain prints the cause whenever the upload has stood still for an interval, until ctx is done.
func (w *uploadWaits) explain(ctx context.Context, interval time.Duration) {
	ticks := time.Tick(interval) // nil for 0
	for {
		sent := w.progress.Sent()
		select {
		case <-ticks:
		case <-ctx.Done():
			return
		}
		if w.progress.Sent() != sent {
			continue
		}
		if why := w.cause(ctx); why != "" && why != w.told {
			w.told = why
			w.progress.Waiting(why)
		}
	}
}

// cause asks the cluster why the upload stands still. It returns "" if there is nothing to add.
func (w *uploadWaits) cause(ctx context.Context) string {
	api := w.api
	if w.digest != "" {
		api = api.ForUpgrade("sha256:" + w.digest)
	}
	u, err := api.Upgrade(ctx, false) // the upload reports any failure of the member
	staging, awaited, digest := u.Staging, u.StagingAwaits, ""
	if e, is := errors.AsType[*model.Error](err); is && e.Model == "uploads" {
		staging, awaited, digest = e.Error(), e.Awaits, e.Key
	}
	switch {
	case staging == "" && w.told == "":
		return "the cluster has not accepted the package yet; every member is asked first, and a silent one delays that"
	case staging != "" && digest == "" && w.digest != "" && u.Name != "": // the read by its digest would have found its own
		return "this package waits for its place: " + staging
	case staging != "" && w.owns(digest):
		return w.ownCause(awaited)
	}
	return staging
}

// owns reports whether the cluster's staging, whose digest may be unknown, is that of this upload.
func (w *uploadWaits) owns(digest string) bool {
	if digest != "" && w.digest != "" {
		return digest == w.digest
	}
	// A member refuses a whole upload while another package is being staged, and names that package.
	return w.progress.Whole()
}

// ownCause describes the upload's own staging. The members answer one after the other, so it names them only
// if none has answered since the last look.
func (w *uploadWaits) ownCause(awaited string) string {
	stalled := awaited != "" && awaited == w.awaited
	w.awaited = awaited
	switch {
	case !w.begun:
		w.begun = true
		return "the members are copying and verifying this package"
	case stalled:
		return "this package still needs " + awaited +
			"; to leave out a slow member, stage it again with --exclude NAME"
	}
	return ""
}
