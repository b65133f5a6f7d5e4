package client

import (
	"context"
	"net/http"
	"net/url"
	"strconv"

	"github.com/theseusd/theseus/model"
)

// Runs returns the open runs and the recent ones, newest first.
func (c *Client) Runs(ctx context.Context, consistent bool) (all []model.Run, err error) {
	_, err = c.Read(ctx, "runs", url.Values{"consistent": {strconv.FormatBool(consistent)}}, &all)
	return all, err
}

// ForRun is like ForUpgrade for the run with an ID, from [model.Run] or Upgrade.ID. Upgrade and a Follower show that run
// even once it is in the history. An empty ID binds to no run.
func (c *Client) ForRun(id string) *Client {
	bound := *c
	bound.run = id
	return &bound
}

// PauseRun lets the current turns of a run end, and starts no new one.
func (c *Client) PauseRun(ctx context.Context, id string) (Upgrade, error) {
	return c.steerRun(ctx, id, "pause", RunOptions{})
}

// ResumeRun continues a paused run, or repeats a failed one with its options. For that, o may have Exclude and Ignore.
// A working run takes only [model.IgnoreNetwork], [model.IgnoreLosses], [model.IgnoreAlerts], [model.IgnoreBlackout] or
// [model.IgnoreUndo].
func (c *Client) ResumeRun(ctx context.Context, id string, o RunOptions) (Upgrade, error) {
	return c.steerRun(ctx, id, "resume", o)
}

func (c *Client) steerRun(ctx context.Context, id, how string, o RunOptions) (Upgrade, error) {
	r, err := jsonRequest(http.MethodPost, Path("runs", id, how), o.body())
	if err != nil {
		return Upgrade{}, err
	}
	r.within = hostChecksTimeout
	a, err := c.do(ctx, r)
	if err != nil {
		return Upgrade{}, err
	}
	return upgradeOf(a.body, 0)
}

// StopRun moves a run to the history. pending is true if its current turns must end first.
func (c *Client) StopRun(ctx context.Context, id string) (pending bool, err error) {
	status, err := c.Write(ctx, http.MethodPost, Path("runs", id, "stop"), nil, nil)
	return status == http.StatusAccepted, err
}
