// Package replay applies commands to a copy of the records, to learn whether a version can apply
// them and whether it reaches the same records as another version. It never touches a live store.
//
// The commands are those logged since the copy was made (Since), one of every type (fsm.Samples),
// or a cluster's whole history (Scenario). A rehearsal shows a command's effect and discards it.
package replay
