// Package replication defines the request that checks which members are currently replicating the leader's
// log, and marks the calls that need not wait for replication.
package replication

import "time"

// Path is served by every member; a follower forwards to the leader. Earlier releases return NotFound.
const Path = "/lagging"

// Limit is how long members may take to store the probe entry that the leader appends.
const Limit = 5 * time.Second

// Question names the members to check.
type Question struct {
	Members   []string `json:"members"`             // member IDs
	Forwarded bool     `json:"forwarded,omitempty"` // set by a follower, to prevent a second forward
}

// Answer names the members that did not store the entry within Limit.
type Answer struct {
	Lagging []string `json:"lagging"`
}
