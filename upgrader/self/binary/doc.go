// Package binary manages a member's own binary. It locates the file, checks that it can be
// replaced, extracts the next binary beside it, swaps the two, and restores the old one if the new
// one fails. If the process is killed between any two steps, a working binary is at the path;
// arm.go and swap.go define that order.
//
// The subpackages are sidecar (the files beside the binary), attempt (their contents), watcher (old
// code that reverts a failing binary), launch (process start), selfcheck (the trial run), digest
// and fileattr.
//
// Everything that old code passes to new code is versioned and parsed strictly: the attempt record,
// inherited descriptors, the self-check report and the watcher's arguments.
package binary
