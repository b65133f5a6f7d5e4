// Package port connects members over one TCP port. ALPN selects between Raft's protocol (Port.Raft)
// and RPCs over HTTP (Calls).
//
// A Port serves only peers with a cluster certificate. RPCs are restricted to members, except for
// a few paths that joiners need. Errors keep their type across an RPC: *model.Problem,
// NotLeaderError (which names the leader) or UnreachableError.
package port
