// Package store is the disk of one member: it opens what is there, applies what Raft has
// committed, sends and receives snapshots, and recovers from a crash. It is all bbolt
// but for the log, below one data directory:
//
//	raft.db                                  Raft's stable store, and retained commands; before protocol level 6 the log
//	raft-wal/<number>.wal                    Raft's log
//	state/CURRENT                            the name of the live generation
//	state/<generation>/records.db            the records, and how far they are applied
//	state/<generation>/archives/<digest>.db  one file per archive
//	state/spool-<id>.db                      an upload that cannot be resumed
//	state/partial-<digest>.db                an upload that can
//
// What is in these files is known by rooms of their own: package fsm has the records and
// the commands, blob the archives, raftlog the log, and replay tries commands on a copy.
// This package has them fit each other, at any moment and after any crash. The reasons are
// in docs/dev/architecture.md.
//
// It must never know HTTP, who leads, which version may follow which, what a command does,
// or what an archive holds.
package store
