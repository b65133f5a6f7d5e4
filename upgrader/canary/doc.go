// Package canary tests, on the first upgraded member, that the new version works and can still be
// rolled back. A write through the member must be readable through another one, its API must still
// serve clients of the previous version, and the previous binary must be able to read its records.
// At the end of the upgrade, every member also writes and reads through itself.
//
// The package only records the proof; rollout acts on it.
package canary
