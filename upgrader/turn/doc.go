// Package turn carries out a member's turn: it prepares the swap while still serving, drains, and
// re-executes as the other binary. Every step can be repeated, and the upgrade record, not this
// process, remembers which step is due.
package turn
