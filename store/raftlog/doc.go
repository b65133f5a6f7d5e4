// Package raftlog implements Raft's log and stable store. The stable store is the bbolt file
// raft.db. Entries are in the directory raft-wal, or in raft.db until all members can read that
// format. The files wal*.go implement that directory, and know nothing of Raft.
//
// A package's bytes are stored once. A chunk's payload is synced to the package's file before the
// entry is appended, and the log keeps only a stub. GetLog reassembles the entry.
//
// When Raft compacts the log, the commands that a trial run needs are retained beside it.
package raftlog
