// Package consensus runs Raft for one member, on its store and member port, with the settings and corrections
// that Theseus needs. It hides hashicorp/raft's futures, leadership errors and logging from the layers above.
//
// A member is Leading only after a barrier in its term, so it has applied all earlier commits (S1). A member
// that cannot write its log reports the failure and does not stand for election (S31). A member whose store
// has stopped leaves Raft (S11).
//
// To save time and messages, the package suppresses idle commit messages, aligns heartbeats, and lets a follower
// learn a commit from the leader's reply. It sends a package's chunks as their differences from the previous package
// (packed.go, chunk.go and delta*.go).
//
// # Corrections to hashicorp/raft
//
// Tests against the real library detect a change in these departures from the protocol. The library:
//
//   - can deadlock in its pipeline, which is therefore off (settings.go);
//   - keeps a stale last index after a snapshot or a failed write (rewind.go);
//   - looks for the previous entry only in the log, and not in the snapshot (receive.go);
//   - commits to the end of the follower's log, so the commit index is capped at the request;
//   - empties the log for any snapshot, so one whose last entry is in the log is not installed;
//   - treats a follower's failed write as a mismatch, so the follower replies with the error;
//   - stores a vote's term before its candidate (disk.go);
//   - reads a snapshot without a deadline (receive.go);
//   - allows 10 s for an append of any size (link.go);
//   - backs off for up to 10 s after failed appends (followers.go);
//   - never times out a transfer to a busy follower, and refuses writes in a transfer until one more append has
//     returned (transfer.go);
//   - handles heartbeats beside its main loop, so a deposed leader can append with its successor's term, and a
//     request to stand for election can be undone (receive.go);
//   - fixes the leader's lease at the start (lease.go);
//   - loses a vote request, or pauses after an append, on a pooled connection that the peer has closed (transport.go).
package consensus
