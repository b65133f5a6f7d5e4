// Package drive advances the upgrade. It gathers this member's observations, asks rollout.Next for
// the next action, and performs it. All decisions belong in the tables of package rollout.
package drive
