// Package hook runs the operator's programs around a member's turn, for example to take the member
// out of a load balancer and put it back. The drain hook runs before the member stops accepting
// connections. The post hook runs when the turn is over, however it ended; a note on disk remembers
// that it is due.
package hook
