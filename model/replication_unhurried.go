package model

import "context"

type unhurriedKey struct{}

// Unhurried marks calls whose answers do not depend on the latest log entries. For any other call, a leader sends those
// entries to the member at once.
func Unhurried(ctx context.Context) context.Context {
	return context.WithValue(ctx, unhurriedKey{}, true)
}

// IsUnhurried reports whether ctx derives from a result of Unhurried.
func IsUnhurried(ctx context.Context) bool { return ctx.Value(unhurriedKey{}) != nil }
