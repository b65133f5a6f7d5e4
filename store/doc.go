// Package store manages one member's disk. It applies committed entries, sends and receives
// snapshots, and recovers from crashes. Everything but the log is in bbolt files, below one data
// directory:
//
//	raft.db                                  Raft's stable store and retained commands; before protocol level 6 also the log
//	raft-wal/<number>.wal                    Raft's log
//	state/CURRENT                            the name of the live generation
//	state/<generation>/records.db            the records and the applied index
//	state/<generation>/archives/<digest>.db  one file per package
//	state/spool-<id>.db                      an upload that cannot be resumed
//	state/partial-<name>.db                  a resumable upload
//	staged-<upgrade>.db                      the records as of staging, for the trial run's replay
//	before-upgrade-<id>/                     a copy of data from before release 1.8; see datadir.Keep
//	recent.log, recent.log.1                 the latest log lines, one JSON object each; other text is the output of a crash
//
// raft.db retains up to 16 MiB of commands since staging. The staged records are renewed once the first
// run's trial has passed a long replay, which the canary then need not repeat.
//
// The name of a resumable upload is 16 hex digits of the user name's SHA-256 and 48 of the package's. Its
// file holds the chunks, and in the bucket partial the keys total and tail.
//
// Subpackages own the contents: fsm the records and commands, blob the packages, and raftlog the
// log. Package replay applies commands to a copy, and export defines the files that leave the cluster. This
// package keeps the files consistent with each other across crashes.
//
// # Design
//
//   - Package fsm takes a transaction, not a store. The same code applies the log, tests a command, replays a
//     trial run and reads a backup.
//   - The log has its own files, because an append then takes one sync and 0.22 ms, against bbolt's two and 0.69 ms.
//   - A profile write is synced only in the log. records.db is synced after 128 of them, or with any other change.
//   - A new disk format waits for its protocol level, since a rollback must read the old one. The log's files, the
//     unsynced writes and the split profiles begin at level 6.
//   - A member stops at a command that it cannot apply, because skipping it would let the records diverge silently.
//     The leader first applies each command in a transaction that it rolls back. The records can change in between,
//     so a readable command must never fault, whatever the records hold.
//   - An audit line wraps its command, so both are applied or neither. Each class has its own chain, so that a viewer
//     cannot push out an admin's lines.
//   - fsm itself refuses other writers while a migration blocks them, so a member with stale information cannot
//     let a write through.
//   - The command that ends a turn also writes the host's change into the evidence, so no crash separates the two.
//     Between turns a host proposes its changes itself, and a revision number refuses one that a turn has overtaken.
package store
