// Package catchup recovers a member whose store has stopped and that therefore cannot follow the
// upgrade record. If its version cannot read what the others wrote, it fetches the release from a
// member that runs it, provided that a trusted key signed it. Since it cannot write, the other
// member claims its turn for it. The decisions are in table.go.
package catchup
