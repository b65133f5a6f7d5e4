package run

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"strconv"
	"time"

	"github.com/spf13/cobra"

	"github.com/theseusd/theseus/client"
	"github.com/theseusd/theseus/cmd/theseus/cli"
	"github.com/theseusd/theseus/model"
)

// FollowEvents prints the upgrade's state, and then its events until it ends, as JSON lines.
func FollowEvents(a *cli.App, c *cobra.Command, api *client.Client) error {
	f := &feed{app: a, api: api, story: transcriptPrinter{status: a.Stderr}}
	over, err := f.begin(c.Context())
	if err == nil && !over && (f.last.Status == "" || f.last.Over()) {
		err = f.awaitStaging(c.Context())
	}
	if err == nil && !over {
		err = client.Watcher{Client: api, Filter: "*.*." + model.TrackingProfile, After: strconv.FormatUint(f.last.Index, 10), Silence: OutageTimeout, Lost: f.story.lost,
			See: func(e client.Event) (bool, error) { return f.see(c.Context(), e) }}.Run(c.Context())
		if err != nil {
			return cli.UnlessWaited(c.Context(), FollowEnd(f.last, err), detachedAdvice(f.last))
		}
	}
	if err != nil {
		return err
	}
	return ReportEnd(a, f.last)
}

// feed writes an upgrade's events as JSON lines.
type feed struct {
	app   *cli.App
	api   *client.Client
	story transcriptPrinter
	last  client.Upgrade
	begun bool // the upgrade was seen before it ended
}

// begin prints the current state, after waiting for any staging in progress.
func (f *feed) begin(ctx context.Context) (over bool, err error) {
	f.last, err = f.api.Upgrade(ctx, true)
	var refused *model.Error
	if errors.As(err, &refused) && refused.Model == "uploads" {
		f.story.staging(refused.Messages[0])
		return false, nil
	}
	if err != nil {
		return false, err
	}
	now := model.Event{ID: strconv.FormatUint(f.last.Index, 10), Time: model.Stamp(time.Now()), Type: "profiles", Key: model.TrackingProfile, Object: f.last.Raw}
	raw, err := json.Marshal(now)
	if err != nil {
		return false, fmt.Errorf("write the upgrade: %w", err)
	}
	_, err = fmt.Fprintf(f.app.Stdout, "%s\n", raw)
	return f.over(), err
}

// awaitStaging polls until the package is staged. It cannot wait for an event, because none is sent if
// staging is abandoned.
func (f *feed) awaitStaging(ctx context.Context) error {
	now, err := client.Follower{Client: f.api, Every: 500 * time.Millisecond, Silence: OutageTimeout, Lost: f.story.lost, Staging: f.story.staging,
		Until: func(client.Upgrade) bool { return true }}.Run(ctx)
	// The staging may have been dropped before the first poll.
	if cli.Answered("", http.StatusNotFound)(err) || err == nil && now.Over() && now.Archive == f.last.Archive && now.Started == f.last.Started {
		return client.ErrDropped
	}
	if err != nil {
		return cli.UnlessWaited(ctx, FollowEnd(client.Upgrade{}, err), detachedAdvice(client.Upgrade{}))
	}
	return nil
}

// over reports whether there is nothing more to follow. It ignores an ended upgrade that precedes the one
// being staged.
func (f *feed) over() bool {
	f.begun = f.begun || !f.last.Over()
	return f.last.Over() && (f.begun || f.last.Staging == "") || needsOperator(f.last)
}

func (f *feed) see(ctx context.Context, e client.Event) (over bool, err error) {
	if e.Type == model.EventReset { // read before printing: if the read fails, the event is redelivered
		now, err := f.api.ForRun(f.own()).Upgrade(ctx, true)
		if err != nil {
			return false, err
		}
		f.last = now
	}
	if _, err := fmt.Fprintf(f.app.Stdout, "%s\n", e.Raw); err != nil {
		return false, err
	}
	switch {
	case e.Type == model.EventReset:
	case e.Type != "profiles":
		return false, nil
	case e.Action == "delete":
		return false, client.ErrCleared
	default:
		err = f.update(ctx, e)
	}
	return err == nil && f.over(), err
}

// update takes the state from an event, or reads it if the tracking profile has come to show another run.
func (f *feed) update(ctx context.Context, e client.Event) error {
	now, err := e.Upgrade()
	if err == nil && f.own() != "" && now.ID != "" && now.ID != f.own() {
		now, err = f.api.ForRun(f.own()).Upgrade(ctx, true)
	}
	if err == nil {
		f.last = now
	}
	return err
}

// own returns the ID of the run that is followed, or "" while that is unknown.
func (f *feed) own() string {
	if !f.begun {
		return ""
	}
	return f.last.ID
}
