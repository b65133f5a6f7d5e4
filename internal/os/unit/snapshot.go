package unit

import (
	"context"
	"maps"
	"sync"
)

// snapshot holds the properties that were read under one context. A nil snapshot holds none.
type snapshot struct {
	mu    sync.Mutex
	units map[string]properties
}

type snapshotKey struct{}

// WithSnapshot returns a context under which systemd is asked only once for all properties of a unit. It is for one look at
// the host: nothing may start, stop or await a unit under it.
func WithSnapshot(ctx context.Context) context.Context {
	if snapshotIn(ctx) != nil {
		return ctx
	}
	return context.WithValue(ctx, snapshotKey{}, &snapshot{units: map[string]properties{}})
}

func snapshotIn(ctx context.Context) *snapshot {
	s, _ := ctx.Value(snapshotKey{}).(*snapshot)
	return s
}

func (s *snapshot) unit(name string) properties {
	if s == nil {
		return nil
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	return maps.Clone(s.units[name])
}

func (s *snapshot) add(name string, p properties) {
	if s == nil {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.units[name] = maps.Clone(p)
}
