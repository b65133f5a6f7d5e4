// Package binary is a member's own executable: where it is, whether it may be
// replaced, how the next one is laid beside it and swapped in, and how the old one
// is restored when the new one does not work.
//
//	own.go            the running executable
//	prerequisites.go  what must hold before anything is changed, place.go too
//	healable.go       what the watcher and `heal` need of the host
//	alias.go          the previous binary for a supervisor that starts a symlink
//	issues.go         what people should know while it runs
//	extract.go        the next executable: bytes, owner, mode, capabilities
//	arm.go, swap.go   the swap, in the order in which a kill does no harm
//	seed.go           the first executable of a member that a package manager installs
//	cli.go            the CLI's executable, which is made to match afterwards
//
// What that takes lives in packages below: sidecar has the files beside the executable,
// attempt what is written down there, watcher the old code that heals, launch how a
// process begins, selfcheck the trial run, digest and fileattr what an executable is.
//
// Kill the process between any two steps: a binary that runs is at the path.
//
// The package must never know what an upgrade is for: nothing of Raft, of the
// store, of HTTP. What passes from old code to new code here (attempt record,
// inherited descriptors, self-check report, arguments of the watcher) carries a
// version and is read strictly.
package binary
