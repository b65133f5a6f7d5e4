// Package binary manages a member's own binary. It locates the file, checks that it can be
// replaced, extracts the next binary beside it, swaps the two, and restores the old one if the new
// one fails. If the process is killed between any two steps, a working binary is at the path;
// arm.go and swap.go define that order.
//
// The prefix of the other files names their part:
//
//	sidecar    the files beside the binary
//	attempt    their contents: the record of a swap, heartbeats and the verdict
//	watcher    old code that reverts a failing binary
//	launch     the start of a process, and the re-execution
//	selfcheck  the command and the report of a trial run
//	digest     the image of a binary
//	fileattr   its owner, mode and capabilities
//	filelock   one daemon for a data directory, and one watcher for an attempt
//
// Everything that old code passes to new code is versioned and parsed strictly: the attempt record,
// inherited descriptors, the self-check report and the watcher's arguments.
package binary
