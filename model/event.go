package model

// Event says what became of an object, in Digital Rebar's shape.
type Event struct {
	// ID is where the event stands in the log: its index, and for all but the last event of an
	// entry a number behind it. Who has it can go on from there, on any member.
	ID string `json:",omitempty"`

	Time      string
	Type      string // profiles, members, jobs, users, transcript; or websocket, reset
	Action    string // create, update or delete
	Key       string // the name or the id of the object
	Principal string // who did it; "": a member by itself

	// Object is how it is by now, which may be newer than the event; nil: it is gone.
	Object any
}

// EventReset is the type of the event that stands for those that are not kept any more.
const EventReset = "reset"

// Reset is the object of such an event.
type Reset struct {
	Reason string
	Read   []string // the paths of what may have changed
}
