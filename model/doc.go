// Package model defines the types of the API and of the replicated records, and their JSON
// encoding. It does no I/O.
//
// Profiles, info, errors and consensus responses use Digital Rebar's PascalCase field names.
// Upgrade records use lower-case names.
//
// The packages below it hold the rules by which store/fsm applies the log. Members of two releases apply the same entries
// during an upgrade, and a later release replays them. So an edit that changes what a rule returns for an existing
// command splits the replicas. Such a change needs a new protocol level; see docs/dev/protocol.md.
package model
