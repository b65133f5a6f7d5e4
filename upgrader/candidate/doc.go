// Package candidate prepares the next binary before the swap. It extracts the binary from the
// package or fetches it from another member, checks the prerequisites of a swap, and runs the trial
// run on copies of this member's records.
package candidate
