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
//	state/partial-<digest>.db                a resumable upload
//
// Subpackages own the contents: fsm the records and commands, blob the packages, and raftlog the
// log. Package replay applies commands to a copy. This package keeps the files consistent with each
// other across crashes. docs/dev/architecture.md explains the design.
package store
