// Package membership adds, removes and readdresses members, and transfers leadership. A joiner
// receives a certificate for its token, and has no vote until it has caught up.
//
// Any member accepts a request, and the leader makes one change at a time. While an upgrade is
// running, no member can join and only dead members can be removed (S21).
package membership
