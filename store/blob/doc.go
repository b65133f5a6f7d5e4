// Package blob stores packages and uploads in chunks, each in its own bbolt file:
//
//	archives/<digest>.db   a package, complete or partly replicated
//	spool-<id>.db          an upload that cannot be resumed; dropped after a crash
//	partial-<digest>.db    a resumable upload, named by the digest that its client gave
//
// An upload's file becomes the package's file, so the receiving member writes the bytes only once.
package blob
