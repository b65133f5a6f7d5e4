// Package cluster assembles one cluster member. Callers can propose commands, read consistently,
// add and remove members, and transfer leadership without knowing which member leads. Start at
// Open.
//
// A Node does all of it. Package consensus runs Raft, port carries Raft and the calls between members, pki holds the
// keys, and datadir the notes in the data directory. The files here, by the start of their names:
//
//   - node, config, startup: opening a member, which founds a cluster, joins one or resumes.
//   - raft, calls: what callers may ask of Raft, and the calls between members.
//   - route, commit, round: finding the leader, and writing and reading through it.
//   - membership: joining, removing, roles and the transfer of leadership.
//   - health, panel: which members answer, why there is no leader, and replacing one that hangs.
//   - authority: the CAs that API clients trust.
//   - clock: noticing a wrong clock.
//   - recovery: repairs before Raft starts, after a lost quorum or an entry that no member can apply.
//
// A member counts as leader only after a barrier in its term. Every command carries a request ID,
// so a retry is never applied twice. A consistent read is answered only after a majority of voters
// has confirmed that it knows no later term.
//
// # Design
//
//   - Raft and the RPCs share one port, so there is one firewall rule, and one listener to inherit. An RPC may arrive
//     twice, so every RPC is idempotent.
//   - A member is identified by its recorded key, so no CA between members can be stolen or expire.
//   - The leader chooses a joiner's role, since several hosts may join at once.
//   - Heartbeats go out every 200 ms. After 350 ms of silence, or a closed connection, a follower pings the leader and
//     waits 150 ms. If a majority finds the leader lost, the member with the longest log stands for election. Raft's
//     timeout of 1 to 2 s is the fallback. A leader without a majority steps down after 1 s, or up to 2.5 s among many
//     observers.
//
// # Many members
//
// A retry must cost less than the first attempt, or an overload keeps itself going. So RPCs back off with jitter,
// and their handshakes yield to Raft's. These costs are bounded:
//
//   - A search for the leader asks the voters and one observer, less often in a larger cluster. A ping is not
//     cancelled, since that closes its connection. In a large cluster the first ping comes later.
//   - Clock checks and notices of failure go to the voters and eight observers (panel.go).
//   - Appends to observers are batched (consensus/feed.go). A package goes to four observers at a time.
//   - Observers get fewer heartbeats, and all timeouts grow (consensus/patience.go), since a new leader must connect
//     to every member.
package cluster
