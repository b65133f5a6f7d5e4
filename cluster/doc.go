// Package cluster is one member of the cluster: it opens what a member consists of, from
// the bottom up, and lets the floors above propose commands, read consistently, join,
// remove members and hand over leadership without knowing who leads.
//
// Begin with Open. The work is done in the packages below: consensus runs Raft, and port
// carries it and the calls that members make of each other; route finds the leader, commit
// writes and reads through it, membership changes who the members are, and health knows
// how they are. docs/dev/architecture.md gives the reasons.
//
// What is true at any time: a member leads, for anyone above this package, only
// after a barrier of its term has passed; a command carries a request id, so
// that a retry is never applied twice; a consistent read is answered only after
// a majority of the voters has denied knowing a later term.
//
// It must never know what an upgrade does or how the API looks. Of an upgrade
// it asks one thing: whether membership is frozen.
package cluster
