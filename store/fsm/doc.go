// Package fsm is the state machine that Raft's log drives: the records of a cluster, the
// commands that change them, and views of them. A Table applies a log entry in a bbolt
// transaction that the caller supplies, and a View reads in one. The result depends only on
// the records and the entry, never on a clock, a file or the leader, so the same commands
// make the same records on every member, whatever its version.
//
// A new command is a row in one of the tables (see ops), at a protocol level above that of
// every release. Other versions read what is written here and compare it with their own
// records: names and fields are only ever added, and a text that a command writes into a
// record is never reworded. A new field declares its protocol level in the struct tag level,
// and levels.go lists what Apply does differently at each level.
package fsm
