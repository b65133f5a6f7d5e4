// Package attempt stores the state of one attempt to run another binary, so that it survives a
// crash: the attempt record, the daemon's heartbeats, its notice of an intended stop, its process
// exits, and the verdict.
//
// These files are all that the daemon and the watcher share, and the two may be different versions.
package attempt
