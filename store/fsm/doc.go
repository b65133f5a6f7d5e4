// Package fsm is the state machine that Raft's log drives: the records of a cluster, the
// commands that change them, and views of them. A Table applies a log entry in a bbolt
// transaction that the caller supplies, and a View reads in one. The result depends only on
// the records and the entry, never on a clock, a file or the leader, so the same commands
// make the same records on every member, whatever its version.
//
// # What an edit can do
//
// All that Apply calls lies in this package, in codec below it, or in and below model. There are two exceptions: the
// forms of audit lines and backups in store/export, and the leaves of internal that parse and order texts and versions.
//
// An edit in any of these can change what an old command does. Members of two versions then make different records
// from the same log, and a member that replays its log makes other records than it had. If the command now faults,
// every member that applies it stops. So even a mended bug or a better wording needs a protocol level, below which
// Apply acts as before. The digests in store/replay notice a change only if their scenario reaches it.
//
// A new command is a row in one of the tables (see ops), at a protocol level above that of
// every release. Other versions read what is written here and compare it with their own
// records: names and fields are only ever added, and a text that a command writes into a
// record is never reworded. A new field declares its protocol level in the struct tag level,
// and levels.go lists what Apply does differently at each level.
//
// # Files
//
// table.go applies an entry, command.go encodes one, records.go and view.go read and write records, and gate*.go refuse
// what the cluster's level lacks. Most other files hold the commands and views of one kind of record. These store theirs
// in a form of their own: profile*.go the profiles, feed*.go the change feed, and outbox.go the notifications.
// fault.go has the faults of test builds.
package fsm
