// Package replication defines the call that asks which members append the leader's entries right now.
package replication

import "time"

// Path is answered by every member; a follower asks its leader. Earlier releases answer NotFound.
const Path = "/lagging"

// Limit is how long the members may take to store the entry that the leader appends for the question.
const Limit = 5 * time.Second

// Question names the members to check.
type Question struct {
	Members   []string `json:"members"`             // ids
	Forwarded bool     `json:"forwarded,omitempty"` // by a follower: it is not forwarded again
}

// Answer names those that did not store the entry within Limit.
type Answer struct {
	Lagging []string `json:"lagging"`
}
