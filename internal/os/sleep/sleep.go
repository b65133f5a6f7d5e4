// Package sleep pauses a goroutine no longer than its context lasts.
package sleep

import (
	"context"
	"time"
)

// For waits for d, and reports whether that time has passed before ctx ended.
func For(ctx context.Context, d time.Duration) bool {
	select {
	case <-time.After(d):
		return true
	case <-ctx.Done():
		return false
	}
}
