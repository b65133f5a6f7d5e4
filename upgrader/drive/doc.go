// Package drive advances the upgrade. It gathers this member's observations, asks rollout.Next for
// the next action, and performs it. All decisions belong in the tables of package rollout.
//
// The tables know one run, so the driver gives them each open run in turn. It keeps separate clocks
// and answers for each run, and needs none of them after a crash.
//
// The Comparer, in compare*.go, detects members whose records have diverged.
package drive
