// Package health tracks the other members: which ones answer, which report a failure, why there is
// no leader, and whether this member was removed.
//
// Members are queried on demand (Ask, Peers, Confirm). A member that cannot write its log tells the
// others unprompted, and gives up leadership.
package health
