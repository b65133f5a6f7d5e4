// Package catchup recovers a member whose store has stopped and that therefore cannot follow the upgrade
// record. If the member's version cannot read what the others wrote, it fetches their release from one of
// them, provided that a trusted key signed the release. The stopped member cannot write to the log, so
// another member claims the turn on its behalf. The decisions are in table.go.
package catchup
