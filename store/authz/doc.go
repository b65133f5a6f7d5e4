// Package authz decides which member may propose which command, and within which limits. A member,
// even a compromised one, can act only for itself and on behalf of users. Only the leader proposes
// commands that concern the whole cluster. The rules are in rules.go.
//
// The leader checks a command before appending it to the log. Committed entries are not checked
// again, so versions may have different rules. The rules must still allow everything that members
// of the previous release propose.
package authz
