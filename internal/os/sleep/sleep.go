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

// OrErr is like For, but returns the error of ctx if that ends first.
func OrErr(ctx context.Context, d time.Duration) error {
	if !For(ctx, d) {
		return ctx.Err()
	}
	return nil
}
