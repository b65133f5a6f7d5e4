// Package route forwards requests to the leader. It holds a request while leadership moves, and
// gives up on a leader that goes silent without closing its connections, as a suspended or
// disconnected one does.
//
// A request may reach a leader twice, so every request must be idempotent.
package route
