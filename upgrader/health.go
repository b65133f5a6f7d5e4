package upgrader

import (
	"context"
	"encoding/json"
	"errors"
	"time"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store"
	"github.com/theseusd/theseus/upgrader/control"
	"github.com/theseusd/theseus/upgrader/peer"
)

// This file reports whether this member can take part in an upgrade: its store must work, it
// must be a working part of the cluster, and its main loop must be running. It answers peer.Ask.

// able returns an error if this member cannot take part in an upgrade now.
func (u *Upgrader) able() error {
	var stopped *store.StoppedError
	if errors.As(u.Store.Fault(), &stopped) {
		return model.Problemf(model.Unavailable, "%v; %s", stopped, stopped.Remedy())
	}
	if why := u.Cluster.Unable()[u.Self.ID]; why != "" {
		return model.Problemf(model.Unavailable, "it %s", why)
	}
	if u.loop.Stalled() {
		return model.Problemf(model.Unavailable, "the main loop of %s hangs: restart it", u.Self.Name)
	}
	return nil
}

// answerLimit is how long the main loop may take to begin another pass.
const answerLimit = 4 * time.Second

// health returns this member's health, or an error if it is unhealthy. A member whose main loop does not
// respond is unhealthy.
func (u *Upgrader) health(ctx context.Context) (h peer.Health, err error) {
	if err := u.able(); err != nil {
		return h, err
	}
	ctx, cancel := context.WithTimeout(ctx, answerLimit)
	defer cancel()
	if !u.loop.responds(ctx) {
		if err := u.able(); err != nil {
			return h, err
		}
		return h, model.Problemf(model.Unavailable, "the main loop of %s is busy, as after a start: try again in a moment", u.Self.Name)
	}
	if err := u.Daemon.Hooks.Posted(ctx); err != nil {
		return h, err
	}
	return peer.Health{Boot: u.Self.Boot, Image: u.Self.Image, Applied: u.Store.Applied()}, nil
}

func (u *Upgrader) answerStanding(ctx context.Context, _ json.RawMessage) (any, error) {
	health, err := u.health(ctx)
	if err != nil {
		return nil, err
	}
	lost, err := u.Daemon.Own.LostCapabilities()
	if err != nil {
		return nil, model.Problemf(model.Unavailable, "%v", err)
	}
	return control.Standing{Health: health, Version: u.Self.Version, Lost: lost}, nil
}
