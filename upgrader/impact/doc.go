// Package impact measures an upgrade's effect on clients. During an upgrade the members probe each
// other as a client would: a new API connection, a write and a consistent read. The results go into
// the upgrade record. An upgrade never waits for a probe or fails because of one.
package impact
