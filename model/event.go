package model

// Event reports a change to an object, in Digital Rebar's format.
type Event struct {
	// ID is the event's position: its log index, with a sequence number for all but the last event
	// of an entry. A client can resume from it on any member.
	ID string `json:",omitempty"`

	Time      string
	Type      string // profiles, members, jobs, users, transcript; or websocket, reset
	Action    string // create, update or delete
	Key       string // the object's name or ID
	Principal string // the user; "" for a member's own action

	// Object is the object's current state, which may be newer than the event. It is nil if the
	// object no longer exists.
	Object any
}

// EventReset is the type of the event that a client receives in place of events that are no longer retained.
const EventReset = "reset"

// Reset is the object of an EventReset.
type Reset struct {
	Reason string
	Read   []string // API paths to read again
}
