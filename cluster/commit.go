package cluster

// The code in commit*.go performs writes and consistent reads from any member. A command is committed
// through the leader on behalf of its author, and applied locally before the call returns. A
// consistent read waits for all earlier commits.
//
// Every command carries a request ID, so a retry is never applied twice. The leader refuses
// commands that the cluster version does not allow. A read is answered only after a majority of
// voters has confirmed that it knows no later term.

// Paths of the calls for writes and consistent reads.
const (
	pathPropose   = "/propose"
	pathPacked    = "/propose-packed" // a chunk; see consensus.ChunkCodec
	pathAwait     = "/await"
	pathReadIndex = "/read-index"
)
