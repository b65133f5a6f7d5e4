// Package compare detects members whose records have diverged. The leader has every member compute
// a digest of its records at the same log index, and compares the digests. A Comparer does so
// periodically and on request: before a start, during an upgrade, and to verify a cluster.
//
// A member that disagrees with the majority is told so, and takes itself out of service.
package compare
