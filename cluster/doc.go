// Package cluster assembles one cluster member. Callers can propose commands, read consistently,
// add and remove members, and transfer leadership without knowing which member leads. Start at
// Open.
//
// The subpackages do the work: consensus runs Raft, port carries Raft and calls between members,
// route finds the leader, commit writes and reads through it, membership changes the member set,
// and health tracks the other members. docs/dev/architecture.md explains the design.
//
// A member counts as leader only after a barrier in its term. Every command carries a request ID,
// so a retry is never applied twice. A consistent read is answered only after a majority of voters
// has confirmed that it knows no later term.
package cluster
