// Package events streams changes to the objects that a client may read, as server-sent events or
// over Digital Rebar's websocket protocol.
//
// Each client has a follower that reads the change feed in the records at the client's pace, so
// writers never wait for readers. A client's position is just its place in the log, so it can
// resume on any member.
package events
