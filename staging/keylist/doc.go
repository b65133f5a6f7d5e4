// Package keylist implements the signed lists of keys that may sign packages.
//
// The cluster shares the lists, but no member or admin can create one. Each list is signed offline
// by as many keys as the previous list requires. The first list of a chain is signed by a key that
// the operator configured on the member's host. A member follows the chain from its own key and
// ignores lists that do not continue it:
//
//	trusted key of a member -(signs)-> list 1 -(its keys sign)-> list 2 -> ...
//
// If two chains start at a member's keys, the first on record wins, so a stolen host key cannot
// start a new chain. If all keys of a list are lost, root replaces the keys on the hosts, and a
// chain that starts at the new keys takes over. Keys do not expire.
package keylist
