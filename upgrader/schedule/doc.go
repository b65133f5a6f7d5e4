// Package schedule decides whether a scheduled start is due and whether the maintenance window is
// open. Operators set both, so they use the wall clock. All other waits in an upgrade use a
// monotonic clock; see package rollout.
package schedule
