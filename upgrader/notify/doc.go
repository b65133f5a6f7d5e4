// Package notify sends operators a message when an upgrade needs attention or has ended. Messages
// are derived from the records. The leader records a message before sending it, claims each attempt
// and records the result, so that the next leader can continue. Notifications never change or delay
// an upgrade.
//
// trouble*.go finds the faults outside of runs, and post*.go sends one message to one receiver.
package notify
