package model

import "time"

// The code in replication*.go defines the request that checks which members are currently replicating the leader's
// log, and marks the calls that need not wait for replication.

// ReplicationPath is served by every member; a follower forwards to the leader.
const ReplicationPath = "/lagging"

// ReplicationLimit is how long members may take to store the probe entry that the leader appends.
const ReplicationLimit = 5 * time.Second

// ReplicationQuestion names the members to check.
type ReplicationQuestion struct {
	Members   []string `json:"members"`             // member IDs
	Forwarded bool     `json:"forwarded,omitempty"` // set by a follower, to prevent a second forward
}

// ReplicationAnswer names the members that did not store the entry within ReplicationLimit.
type ReplicationAnswer struct {
	Lagging []string `json:"lagging"`
}
