// Package trial runs another binary on copies of this member's records and compares its results
// with this version's. It covers the current records, the commands since staging, one command of
// every type, and a scenario of a cluster's whole history.
//
// A Runner performs one run at a time and keeps the copy that runs start from. It never touches the
// live records.
//
// A trial replays commands, because a build can read old records correctly and still apply new commands differently.
package trial
