package upgrader

import (
	"context"
	"encoding/json"
	"errors"
	"time"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store"
	"github.com/theseusd/theseus/upgrader/peer"
)

// The code in health*.go reports whether this member can take part in an upgrade: its store must work, it
// must be a working part of the cluster, and its main loop must be running. It answers peer.Ask and
// emits the main loop's heartbeats.

// HealthStore is this member's store.
type HealthStore interface {
	Fault() error    // why the store has stopped, or nil
	Applied() uint64 // the last applied log index
}

// HealthCluster is the cluster access that a Health needs.
type HealthCluster interface {
	// Unable returns the impaired members by id, each with a reason and remedy.
	Unable() map[string]string
	// Handle registers a member-to-member handler.
	Handle(path string, answer func(context.Context, json.RawMessage) (any, error))
}

// HealthConfig holds a Health's dependencies.
type HealthConfig struct {
	Self    model.Member
	Store   HealthStore
	Cluster HealthCluster
	Loop    *LoopClock
	// Posted returns an error while the post hook of this member's last turn is pending.
	Posted func(context.Context) error
}

// Health reports this member's health. It is safe for concurrent use.
type Health struct{ HealthConfig }

// NewHealth returns a Health and registers its member-to-member handler.
func NewHealth(c HealthConfig) *Health {
	m := &Health{c}
	c.Cluster.Handle(peer.PathHealth, func(ctx context.Context, _ json.RawMessage) (any, error) { return m.Health(ctx) })
	return m
}

// Able returns an error if this member cannot take part in an upgrade now.
func (m *Health) Able() error {
	var stopped *store.StoppedError
	if errors.As(m.Store.Fault(), &stopped) {
		return model.Problemf(model.Unavailable, "%v; %s", stopped, stopped.Remedy())
	}
	if why := m.Cluster.Unable()[m.Self.ID]; why != "" {
		return model.Problemf(model.Unavailable, "it %s", why)
	}
	if m.Loop.Stalled() {
		return model.Problemf(model.Unavailable, "the main loop of %s hangs: restart it", m.Self.Name)
	}
	return nil
}

// answerLimit is how long the main loop may take to begin another pass.
const answerLimit = 4 * time.Second

// Health returns this member's health, or an error if it is unhealthy. A member whose main loop does not
// respond is unhealthy.
func (m *Health) Health(ctx context.Context) (h peer.Health, err error) {
	if err := m.Able(); err != nil {
		return h, err
	}
	ctx, cancel := context.WithTimeout(ctx, answerLimit)
	defer cancel()
	if !m.Loop.responds(ctx) {
		if err := m.Able(); err != nil {
			return h, err
		}
		return h, model.Problemf(model.Unavailable, "the main loop of %s is busy, as after a start: try again in a moment", m.Self.Name)
	}
	if err := m.Posted(ctx); err != nil {
		return h, err
	}
	return peer.Health{Boot: m.Self.Boot, Image: m.Self.Image, Applied: m.Store.Applied()}, nil
}
